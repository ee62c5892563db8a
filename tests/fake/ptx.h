// Runtime of PTX that ptx2c.py has translated: what it exports, what it needs from the emulator, and the instructions
// that are more than an expression. Semantics: NVIDIA's "Parallel Thread Execution ISA".
#ifndef TESTS_FAKE_PTX_H
#define TESTS_FAKE_PTX_H

#include <math.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { PTX_WARP = 32, PTX_WORDS = 8 };

struct ptx_entry {
    const char *name;                     // NULL ends the table
    void (*run)(const char *parameters);  // one thread
    uint32_t size;                        // bytes of its parameters
    bool waits;                           // its threads wait for each other
};
extern const struct ptx_entry ptx_entries[];

struct ptx_registers {
    uint32_t tid[3], ctaid[3], ntid[3], nctaid[3], laneid;
};

// Executed instructions, summed over threads. Loads and their bytes are those from global memory.
struct ptx_counts {
    uint64_t instructions, loads, bytes, shared_loads;
};

struct ptx_words {
    uint32_t w[PTX_WORDS];
};

struct ptx_host {
    const struct ptx_registers *now;
    void (*barrier)(void);
    // Waits for the warp, and returns the words of its threads, which stay valid until the next exchange.
    const struct ptx_words *(*exchange)(const struct ptx_words *own);
    bool (*reaches)(uint64_t address);  // the thread may access it, though it lies outside the image
    struct ptx_counts counts;
};
extern struct ptx_host ptx_host;

// Shared variables lie side by side. The translation exports their size as ptx_shared_bytes().
#define PTX_SHARED    static __attribute__((used, section("ptx_shared")))
#define PTX_OPERATION static inline __attribute__((unused))
#define PTX_AS(to, from, x) \
    (((union {              \
         from a;            \
         to b;              \
     }){.a = (x)})          \
         .b)

// A misaligned access faults.
PTX_OPERATION void *ptx_at(uint64_t p, unsigned size)
{
    return p % size ? NULL : (void *)(uintptr_t)p;
}

// The translated image, with its variables, lies between these symbols of the linker.
extern const char ptx_image_begin[] __asm__("__ehdr_start") __attribute__((visibility("hidden")));
extern const char ptx_image_end[] __asm__("_end") __attribute__((visibility("hidden")));

// The same for a global or generic address, which also faults in memory that a card doesn't reach.
static __attribute__((unused, noinline)) void *ptx_reached(uint64_t p, unsigned size)
{
    const bool is_in_image = p >= (uintptr_t)ptx_image_begin && p < (uintptr_t)ptx_image_end;
    return !(p & (size - 1)) && (is_in_image || ptx_host.reaches(p)) ? (void *)(uintptr_t)p : NULL;
}

PTX_OPERATION uint32_t ptx_prmt(uint64_t a, uint64_t b, uint32_t c)
{
    uint32_t d = 0;
    for (int i = 0; i < 4; i++, c >>= 4) {
        const uint32_t byte = (a | b << 32) >> 8 * (c & 7) & 255;
        d |= (c & 8 ? (byte >> 7) * 255 : byte) << 8 * i;
    }
    return d;
}

// Each operand has four bytes, with or without a sign.
PTX_OPERATION int32_t ptx_dp4a(uint32_t a, bool a_signed, uint32_t b, bool b_signed, int32_t c)
{
    for (int i = 0; i < 32; i += 8)
        c += (a_signed ? (int8_t)(a >> i) : (uint8_t)(a >> i)) * (b_signed ? (int8_t)(b >> i) : (uint8_t)(b >> i));
    return c;
}

PTX_OPERATION uint64_t ptx_brev(uint64_t a)
{
    uint64_t d = 0;
    for (int i = 0; i < 64; i++) d = d << 1 | (a >> i & 1);
    return d;
}

// Saturating conversion to an integer.
PTX_OPERATION uint64_t ptx_whole(double x, int bits, int sign)
{
    const double end = ldexp(1, bits - sign);
    if (isnan(x)) return bits == 64 ? 1ull << 63 : 0;
    if (x >= end) return ~0ull >> (64 - bits + sign);
    if (x < -end * sign) return sign ? ~0ull << (bits - 1) : 0;
    return x < 0 ? (uint64_t)(int64_t)x : (uint64_t)x;
}

PTX_OPERATION uint64_t ptx_field(__int128 a, unsigned from, unsigned size, int sign)
{
    from &= 255, size &= 255;
    if (size > 64) size = 64;
    const __int128 top = (__int128)1 << size, x = a >> (from > 64 ? 64 : from) & (top - 1);
    return (uint64_t)(sign && size && 2 * x >= top ? x - top : x);
}

PTX_OPERATION double ptx_from_half(uint16_t h)
{
    const int field = h >> 10 & 31, fraction = h & 1023;
    if (field == 31 && fraction) return PTX_AS(double, uint64_t, ~0ull >> 1);  // the canonical NaN
    const double size = field == 31 ? INFINITY : field ? ldexp(1024 + fraction, field - 25) : ldexp(fraction, -24);
    return h >> 15 ? -size : size;
}

PTX_OPERATION uint16_t ptx_to_half(double x)
{
    if (isnan(x)) return 0x7fff;
    const int sign = signbit(x) ? 0x8000 : 0;
    if (fabs(x) >= 65520) return (uint16_t)(sign | 0x7c00);
    const int exponent = fabs(x) < 0x1p-14 ? -14 : ilogb(x);
    return (uint16_t)(sign | ((exponent + 14) * 1024 + (int)nearbyint(ldexp(fabs(x), 10 - exponent))));
}

// a b + c of halves is a whole number of 2^-48, below 2^81. Its lowest bits only count as one if it is large.
PTX_OPERATION uint16_t ptx_half_fma(double a, double b, double c)
{
    const double near = a * b + c;
    if (!isfinite(near) || fabs(near) < 16) return ptx_to_half(near);
    const __int128 exact = (__int128)ldexp(a * b, 48) + (__int128)ldexp(c, 48);
    return ptx_to_half(ldexp((double)(int64_t)(exact >> 29 | ((exact & ((1 << 29) - 1)) != 0)), 29 - 48));
}

enum ptx_shuffle { PTX_up, PTX_down, PTX_bfly, PTX_idx };

PTX_OPERATION uint32_t ptx_shfl(enum ptx_shuffle mode, uint32_t a, uint32_t b, uint32_t c)
{
    const int own = (int)ptx_host.now->laneid, by = (int)(b & 31), segment = (int)(c >> 8 & 31);
    const int limit = (own & segment) | ((int)(c & 31) & ~segment);
    const int sources[] = {own - by, own + by, own ^ by, (own & segment) | (by & ~segment)};
    const bool inside = mode == PTX_up ? sources[mode] >= limit : sources[mode] <= limit;
    return ptx_host.exchange(&(struct ptx_words){{a}})[inside ? sources[mode] : own].w[0];
}

PTX_OPERATION uint32_t ptx_ballot(bool yes)
{
    const struct ptx_words *all = ptx_host.exchange(&(struct ptx_words){{0, yes}});
    uint32_t bits = 0;
    for (unsigned lane = 0; lane < 32; lane++) bits |= all[lane].w[1] << lane;
    return bits;
}

// mma.m16n8k16 (`halves` 1) and mma.m16n8k32 (2) of bytes: adds this thread's four elements of A B to `d`. `own` has
// its 2 * halves registers of A, and then its `halves` of B.
PTX_OPERATION void ptx_mma(const struct ptx_words *own, unsigned halves, bool a_signed, bool b_signed, int32_t d[4])
{
    const struct ptx_words *all = ptx_host.exchange(own);
    const unsigned row = ptx_host.now->laneid / 4, column = ptx_host.now->laneid % 4 * 2;
    for (unsigned i = 0; i < 4; i++) {
        const struct ptx_words *a = all + 4 * row, *b = all + 4 * (column + i % 2);
        for (unsigned k = 0; k < 4 * halves; k++)
            d[i] = ptx_dp4a(a[k % 4].w[k / 4 * 2 + i / 2], a_signed, b[k % 4].w[2 * halves + k / 4], b_signed, d[i]);
    }
}

// ldmatrix.m8n8.x4: lanes 8 i to 8 i + 7 name the rows of matrix i, and a lane gets one word of each matrix.
PTX_OPERATION void ptx_ldmatrix(uint64_t row, uint32_t d[4])
{
    struct ptx_words own = {{0}};
    memcpy(own.w, ptx_at(row, 16), 16);
    const struct ptx_words *all = ptx_host.exchange(&own);
    for (unsigned i = 0; i < 4; i++) d[i] = all[8 * i + ptx_host.now->laneid / 4].w[ptx_host.now->laneid % 4];
}

// cp.async of 16 bytes. The destination is spoilt at once, and gets its bytes only when the thread waits. So a missing
// wait shows, and so does a copy into memory that others still read.
enum { PTX_COPYING_THREADS = 256, PTX_COPIES = 16 };
struct ptx_copies {
    unsigned count;
    void *to[PTX_COPIES];
    const void *from[PTX_COPIES];
};

PTX_OPERATION struct ptx_copies *ptx_own_copies(void)
{
    static struct ptx_copies all[PTX_COPYING_THREADS];
    if (ptx_host.now->tid[0] >= PTX_COPYING_THREADS) __builtin_trap();
    return &all[ptx_host.now->tid[0]];
}

PTX_OPERATION void ptx_copy_begin(uint64_t to, uint64_t from)
{
    struct ptx_copies *own = ptx_own_copies();
    if (own->count == PTX_COPIES) __builtin_trap();
    own->to[own->count] = memset(ptx_at(to, 16), 0xa5, 16);
    own->from[own->count++] = ptx_reached(from, 16);
}

PTX_OPERATION void ptx_copies_end(void)
{
    struct ptx_copies *own = ptx_own_copies();
    for (; own->count; own->count--) memcpy(own->to[own->count - 1], own->from[own->count - 1], 16);
}

#endif
