// Detection of this CPU's instructions for products of integers.
#include "llm/hip/cpu/answer.h"

#if defined(__x86_64__)
#include <cpuid.h>

bool answer_has_vnni(void)
{
    unsigned a, b, c, d;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (c & bit_AVX512VNNI);
}
#elif defined(__aarch64__)
#include <sys/auxv.h>

cpu_kernel *answer_widest(void)
{
    const unsigned long dotprod = 1ul << 20, i8mm = 1ul << 13;  // HWCAP_ASIMDDP, HWCAP2_I8MM
    if (!(getauxval(AT_HWCAP) & dotprod)) return answer_neon;
    return getauxval(AT_HWCAP2) & i8mm ? answer_i8mm : answer_dotprod;
}
#endif
