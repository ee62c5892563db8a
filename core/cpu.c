// Uses CPUID directly, because Zig's runtime has no __builtin_cpu_supports.
#include "core/cpu.h"

#if defined(__x86_64__)
#include <cpuid.h>
#include <stdint.h>

enum {
    REGISTERS_YMM = 0x6,   // XCR0: the system saves SSE's and AVX's registers
    REGISTERS_ZMM = 0xe6,  // and the mask registers and the ZMM's upper halves and the upper 16
};

static uint64_t saved_registers(void)
{
    uint32_t low, high;
    __asm__ volatile("xgetbv" : "=a"(low), "=d"(high) : "c"(0));
    return (uint64_t)high << 32 | low;
}

static bool has(uint64_t registers, unsigned wanted)
{
    unsigned a, b, c, d;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE) || !(c & bit_FMA) || !(c & bit_AVX) || !(c & bit_F16C))
        return false;
    return (saved_registers() & registers) == registers && __get_cpuid_count(7, 0, &a, &b, &c, &d) &&
           (b & wanted) == wanted;
}

// The answer is kept, since a virtual machine takes microseconds for CPUID.
bool cpu_has_avx2(void)
{
    static _Atomic int answer = -1;
    if (answer < 0) answer = has(REGISTERS_YMM, bit_AVX2);
    return answer;
}

bool cpu_has_avx512(void)
{
    return has(REGISTERS_ZMM, bit_AVX2 | bit_AVX512F | bit_AVX512BW | bit_AVX512DQ | bit_AVX512VL);
}

bool cpu_has_bit_instructions(void)
{
    static _Atomic int answer = -1;
    unsigned a, b, c, d;
    if (answer >= 0) return answer > 0;
    const bool counts_zeros = __get_cpuid(0x80000001, &a, &b, &c, &d) && c & bit_LZCNT;
    const bool has_all = counts_zeros && has(REGISTERS_YMM, bit_AVX2 | bit_BMI | bit_BMI2);
    answer = has_all;
    return has_all;
}
#else
bool cpu_has_bit_instructions(void)
{
    return false;
}

bool cpu_has_avx2(void)
{
    return false;
}

bool cpu_has_avx512(void)
{
    return false;
}
#endif
