#include "hip/toolkit/blas.h"

#include <math.h>
#include <string.h>

#if __has_include("hip/toolkit/blas_kernels.inc")  // so the build knows that this file depends on it
LIBRARY_EMBED(toolkit_text_blas, "hip/toolkit/blas_kernels.inc");
#endif

struct blas_type blas_type_of(int type)
{
    static const struct blas_type types[] = {
        [MYCEL_BLAS_FLOAT] = {MYCEL_BLAS_FLOAT, 1, 4},   [MYCEL_BLAS_DOUBLE] = {MYCEL_BLAS_DOUBLE, 1, 8},
        [MYCEL_BLAS_HALF] = {MYCEL_BLAS_HALF, 1, 2},     [MYCEL_BLAS_CHAR] = {MYCEL_BLAS_CHAR, 1, 1},
        [MYCEL_BLAS_COMPLEX] = {MYCEL_BLAS_FLOAT, 2, 8}, [MYCEL_BLAS_DOUBLE_COMPLEX] = {MYCEL_BLAS_DOUBLE, 2, 16},
        [MYCEL_BLAS_INT] = {MYCEL_BLAS_INT, 1, 4},       [MYCEL_BLAS_BFLOAT] = {MYCEL_BLAS_BFLOAT, 1, 2},
    };
    return (size_t)type < sizeof types / sizeof *types ? types[type] : (struct blas_type){0};
}

const char *blas_arithmetic_of(int type)
{
    const enum mycel_blas_type part = blas_type_of(type).part;
    return part == MYCEL_BLAS_DOUBLE ? "double" : part == MYCEL_BLAS_INT ? "unsigned" : "float";
}

// ---- scalars ----

union scalar {
    uint16_t half;
    int32_t integer;
    float floats[2];
    double doubles[2];
};

static double value_of_half(uint16_t bits)
{
    const int exponent = bits >> 10 & 31, fraction = bits & 1023;
    const double size = exponent == 31 ? (fraction ? NAN : INFINITY)
                        : exponent     ? ldexp(1024 + fraction, exponent - 25)
                                       : ldexp(fraction, -24);
    return bits >> 15 ? -size : size;
}

static int move_scalar(const struct mycel_blas_handle *handle, void *to, const void *from, size_t size)
{
    if (!to || !from) return MYCEL_BLAS_INVALID;
    if (!handle->has_device_scalars) return memcpy(to, from, size), MYCEL_BLAS_OK;
    return mycel_host_copy(to, size, from, size, size, 1, MYCEL_HOST_BY_ADDRESS) ? MYCEL_BLAS_FAILED : MYCEL_BLAS_OK;
}

int blas_read_scalar(const struct mycel_blas_handle *handle, int type, const void *at, double parts[2])
{
    const struct blas_type t = blas_type_of(type);
    union scalar s = {.doubles = {0, 0}};
    const int status = move_scalar(handle, &s, at, t.size);
    for (int k = 0; k < 2; k++) parts[k] = t.part == MYCEL_BLAS_DOUBLE ? s.doubles[k] : s.floats[k];
    if (type == MYCEL_BLAS_HALF) parts[0] = value_of_half(s.half);
    if (type == MYCEL_BLAS_INT) parts[0] = s.integer;
    return status;
}

int blas_write_scalar(const struct mycel_blas_handle *handle, int type, void *at, const double parts[2])
{
    const struct blas_type t = blas_type_of(type);
    union scalar s = {.doubles = {parts[0], parts[1]}};
    if (t.part == MYCEL_BLAS_FLOAT) s = (union scalar){.floats = {(float)parts[0], (float)parts[1]}};
    if (type == MYCEL_BLAS_INT) s.integer = (int32_t)parts[0];
    return move_scalar(handle, at, &s, t.size);
}

// ---- launches ----

struct library_launch blas_launch(const char *caller, const char *kernel)
{
    return (struct library_launch){.caller = caller, .source = toolkit_text_blas, .kernel = kernel};
}

int blas_run(struct library_launch *l)
{
    return library_run(l) ? MYCEL_BLAS_FAILED : MYCEL_BLAS_OK;
}

// A span that overflows stays at the largest number, which no array has.
struct library_pointer blas_pointer(const char *name, uintptr_t address, uint32_t size, int count,
                                    const int64_t *lengths, const int64_t *steps)
{
    struct library_pointer p = {name, address, 0, size};
    for (int axis = 0; axis < count; axis++) {
        uint64_t *side = steps[axis] < 0 ? &p.before : &p.behind, span;
        const uint64_t step = steps[axis] < 0 ? -(uint64_t)steps[axis] : (uint64_t)steps[axis];
        if (!lengths[axis]) return (struct library_pointer){.name = name};
        const bool overflows = __builtin_mul_overflow(step, (uint64_t)(lengths[axis] - 1) * size, &span) ||
                               __builtin_add_overflow(*side, span, side);
        if (overflows) *side = UINT64_MAX;
    }
    return p;
}

uintptr_t blas_first_element(uintptr_t named, int64_t length, int64_t step, uint32_t size)
{
    return step < 0 && length ? named + (uintptr_t)((length - 1) * -step) * size : named;
}
