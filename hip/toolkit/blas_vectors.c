// Level 1 of BLAS: changes of vectors, and their sums and extremes.
#include <math.h>
#include <stdio.h>

#include "hip/toolkit/blas.h"

enum { VECTOR_BLOCK = 256, THREAD_ELEMENTS = 32 };  // the latter as in blas_kernels.inc

static bool has_two_vectors(const struct mycel_blas_vectors *v)
{
    return v->routine <= MYCEL_BLAS_DOTC && v->routine != MYCEL_BLAS_SCAL && v->routine != MYCEL_BLAS_SCAL_BY_REAL;
}

static void add_vector(struct library_launch *l, const char *name, const void *data, int64_t n, int64_t step, int type)
{
    const uint32_t size = blas_type_of(type).size;
    library_add_pointer(l, blas_pointer(name, blas_first_element((uintptr_t)data, n, step, size), size, 1, &n, &step));
}

// With the arguments x, y, n and the two steps; without y and its step if `takes_y` is false.
static struct library_launch launch_over(const struct mycel_blas_vectors *v, const char *kernel, bool takes_y)
{
    struct library_launch l = blas_launch(v->caller, kernel);
    const struct blas_type t = blas_type_of(v->type);
    const uint64_t n = (uint64_t)v->n, of_block = (uint64_t)VECTOR_BLOCK * THREAD_ELEMENTS;
    snprintf(l.macros, sizeof l.macros, "REAL=%s PARTS=%u IN=%d OUT=%d ADJACENT=%d ROUTINE=%d",
             blas_arithmetic_of(v->type), t.parts, t.part, t.part,
             v->x_step == 1 && (!has_two_vectors(v) || v->y_step == 1), v->routine);
    l.shape = (struct mycel_shape){1, {VECTOR_BLOCK, 1, 1}, 0};
    l.call.over[0] = v->routine < MYCEL_BLAS_DOT ? n : (n + of_block - 1) / of_block * VECTOR_BLOCK;
    l.call.over[1] = l.call.over[2] = 1;
    add_vector(&l, "x", v->x, v->n, v->x_step, v->type);
    if (takes_y) add_vector(&l, "y", v->y, has_two_vectors(v) ? v->n : 0, v->y_step, v->type);
    library_add_number(&l, v->n);
    library_add_number(&l, v->x_step);
    if (takes_y) library_add_number(&l, v->y_step);
    return l;
}

// ---- changes ----

// The first parameter says which entries of the matrix are fixed. The others are its columns.
static int read_modified_rotation(const struct mycel_blas_handle *handle, const struct mycel_blas_vectors *v,
                                  double matrix[4], bool *is_identity)
{
    double all[5][2];
    for (size_t k = 0; k < 5; k++) {
        const int status =
            blas_read_scalar(handle, v->type, (const char *)v->first + k * blas_type_of(v->type).size, all[k]);
        if (status) return status;
    }
    const double flag = *all[0];
    matrix[0] = flag == 0 ? 1 : *all[1], matrix[1] = flag > 0 ? 1 : *all[3];
    matrix[2] = flag > 0 ? -1 : *all[2], matrix[3] = flag == 0 ? 1 : *all[4];
    *is_identity = flag == -2;
    return MYCEL_BLAS_OK;
}

static int read_factors(const struct mycel_blas_handle *handle, const struct mycel_blas_vectors *v, double factors[4],
                        bool *is_identity)
{
    const int real = blas_type_of(v->type).part;
    double sine[2] = {0};
    if (v->routine == MYCEL_BLAS_COPY || v->routine == MYCEL_BLAS_SWAP) return MYCEL_BLAS_OK;
    if (v->routine == MYCEL_BLAS_ROTM) return read_modified_rotation(handle, v, factors, is_identity);
    int status = blas_read_scalar(handle, v->routine <= MYCEL_BLAS_SCAL ? v->type : real, v->first, factors);
    *is_identity = v->routine == MYCEL_BLAS_AXPY && factors[0] == 0 && factors[1] == 0;
    if (status || v->routine != MYCEL_BLAS_ROT) return status;
    status = blas_read_scalar(handle, real, v->second, sine);
    factors[1] = *sine, factors[2] = -*sine, factors[3] = factors[0];
    return status;
}

static int change_vectors(const struct mycel_blas_handle *handle, const struct mycel_blas_vectors *v)
{
    const bool changes_x = v->routine != MYCEL_BLAS_AXPY && v->routine != MYCEL_BLAS_COPY;
    double factors[4] = {0};
    bool is_identity = false;
    if (v->n > 1 && has_two_vectors(v) && (!v->y_step || (changes_x && !v->x_step))) {
        library_refuse("%s can't change a vector whose increment is 0", v->caller);
        return MYCEL_BLAS_UNSUPPORTED;
    }
    const int status = read_factors(handle, v, factors, &is_identity);
    if (status || is_identity) return status;
    struct library_launch l = launch_over(v, "change", true);
    for (int k = 0; k < 4; k++) library_add_real(&l, factors[k], blas_type_of(v->type).part == MYCEL_BLAS_DOUBLE);
    return blas_run(&l);
}

// ---- sums and extremes ----

// From the sums of the squares of middle, large and small numbers, with the scales of blas_kernels.inc.
static double norm_of(const double sums[3])
{
    if (sums[1] > 0) return sqrt(sums[1] + sums[0] * 0x1p-538 * 0x1p-538) * 0x1p538;
    if (!(sums[2] > 0) || !(sums[0] < 0x1p-900)) return sqrt(sums[0]);
    return sqrt(sums[2] + sums[0] * 0x1p537 * 0x1p537) * 0x1p-537;
}

static int sum_vectors(const struct mycel_blas_vectors *v, double result[2])
{
    double sums[3] = {0};
    struct library_launch l = launch_over(v, "sum", true);
    library_add_total(&l, MYCEL_VALUE_FSUM, sums, 3);
    const int status = blas_run(&l);
    result[0] = v->routine == MYCEL_BLAS_NRM2 ? norm_of(sums) : sums[0];
    result[1] = sums[1];
    return status;
}

// BLAS counts from 1, and names the first of equal elements.
static int find_extreme(const struct mycel_blas_vectors *v, double *index)
{
    uint64_t rank = 0, first = 0;
    struct library_launch l = launch_over(v, "find_rank", false);
    library_add_total(&l, MYCEL_VALUE_MAX, &rank, 1);
    int status = blas_run(&l);
    l = launch_over(v, "find_element", false);
    library_add_number(&l, (int64_t)rank);
    library_add_total(&l, MYCEL_VALUE_MIN, &first, 1);
    if (!status) status = blas_run(&l);
    *index = (double)first + 1;
    return status;
}

int mycel_blas_level1(const struct mycel_blas_handle *handle, const struct mycel_blas_vectors *v)
{
    const bool is_empty = v->n <= 0 || (!has_two_vectors(v) && v->x_step <= 0), finds = v->routine >= MYCEL_BLAS_AMAX;
    double result[2] = {0};
    if (!handle) return MYCEL_BLAS_NO_HANDLE;
    if (v->routine < MYCEL_BLAS_DOT) return is_empty ? MYCEL_BLAS_OK : change_vectors(handle, v);
    const int status = is_empty ? MYCEL_BLAS_OK : finds ? find_extreme(v, result) : sum_vectors(v, result);
    const int type = finds ? MYCEL_BLAS_INT : v->routine <= MYCEL_BLAS_DOTC ? v->type : (int)blas_type_of(v->type).part;
    if (status) return status;
    // A result for the host synchronises, so the program may then read shared memory.
    if (!handle->has_device_scalars && !is_empty && mycel_host_wait()) return MYCEL_BLAS_FAILED;
    return blas_write_scalar(handle, type, v->result, result);
}

// Givens's rotation. As in BLAS, a gets the length, and b a number from which the rotation can be rebuilt.
int mycel_blas_rotg(const struct mycel_blas_handle *handle, int type, void *a, void *b, void *cosine, void *sine)
{
    double x[2], y[2];
    if (!handle) return MYCEL_BLAS_NO_HANDLE;
    int status = blas_read_scalar(handle, type, a, x);
    if (!status) status = blas_read_scalar(handle, type, b, y);
    if (status) return status;
    const bool x_leads = fabs(*x) > fabs(*y);
    const double larger = x_leads ? *x : *y, ratio = larger == 0 ? 0 : (x_leads ? *y : *x) / larger;
    const double length = larger * sqrt(1 + ratio * ratio), c = larger == 0 ? 1 : *x / length;
    const double s = larger == 0 ? 0 : *y / length, code = x_leads || larger == 0 ? s : c == 0 ? 1 : 1 / c;
    const double results[][2] = {{length}, {code}, {c}, {s}};
    void *const places[] = {a, b, cosine, sine};
    for (int k = 0; k < 4 && !status; k++) status = blas_write_scalar(handle, type, places[k], results[k]);
    return status;
}
