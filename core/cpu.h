// CPU feature detection: vector instruction sets that this CPU has and the operating system saves. Any thread.
#ifndef CORE_CPU_H
#define CORE_CPU_H

#include <stdbool.h>

bool cpu_has_avx2(void);              // with FMA and F16C
bool cpu_has_avx512(void);            // F, BW, DQ and VL, and all of the above
bool cpu_has_bit_instructions(void);  // BMI1, BMI2 and LZCNT, and those of cpu_has_avx2

#endif
