// Division of 128 bits on x86, as the functions that Clang's code calls. A product modulo a number of 64 bits takes one
// instruction here, and 128 iterations in Clang's own expansion. As there, a divisor of 0 gives the quotient 0.

// `high` is below the divisor.
MYCEL_INLINE uint64_t mycel_divide_words(uint64_t high, uint64_t low, uint64_t divisor)
{
    asm("divq %2" : "+a"(low), "+d"(high) : "r"(divisor) : "cc");
    return low;
}

MYCEL_INLINE unsigned __int128 mycel_wide_quotient(unsigned __int128 x, unsigned __int128 divisor)
{
    const uint64_t high = x >> 64, low = divisor;
    if (!divisor || x < divisor) return 0;
    if (divisor >> 64) {
        // The divisor's leading 64 bits give the quotient, or one more.
        const int shift = __builtin_clzl(divisor >> 64);
        uint64_t quotient = mycel_divide_words(high >> 1, x >> 1, divisor << shift >> 64) >> (63 - shift);
        quotient -= quotient != 0;
        return quotient + (x - quotient * divisor >= divisor);
    }
    if (high < low) return mycel_divide_words(high, x, low);
    return (unsigned __int128)(high / low) << 64 | mycel_divide_words(high % low, x, low);
}

MYCEL_INLINE __int128 mycel_wide_signed_quotient(__int128 x, __int128 divisor)
{
    const __int128 quotient = mycel_wide_quotient(x < 0 ? -x : x, divisor < 0 ? -divisor : divisor);
    return (x ^ divisor) < 0 ? -quotient : quotient;
}

#define MYCEL_WIDE(T, name) extern "C" __attribute__((used)) T name(T x, T divisor)
MYCEL_WIDE(unsigned __int128, __udivti3) { return mycel_wide_quotient(x, divisor); }
MYCEL_WIDE(unsigned __int128, __umodti3) { return x - mycel_wide_quotient(x, divisor) * divisor; }
MYCEL_WIDE(__int128, __divti3) { return mycel_wide_signed_quotient(x, divisor); }
MYCEL_WIDE(__int128, __modti3) { return x - mycel_wide_signed_quotient(x, divisor) * divisor; }
