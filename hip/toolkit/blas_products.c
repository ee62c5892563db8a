// gemm, gemv and ger as one kernel, which gets a step for each axis of its three matrices. GPUs have a second one with
// the same arguments and bits, which works in tiles. A native product also describes itself to the vendor's library.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/gpu/gpu_blas.h"
#include "hip/toolkit/blas.h"

enum { A, B, C, MATRICES };
enum { BLOCK_ROWS = 32, BLOCK_COLUMN_GROUPS = 8, THREAD_COLUMNS = 6, VECTOR_BLOCK_ROWS = 64 };
enum {
    TILE_THREADS = 256,
    SMALL_TILE = 64,
    LARGE_TILE = 128,
    TILED_LEAST = 16,         // rows, columns and terms
    LARGE_TILES_LEAST = 100,  // fewer would leave much of a large GPU idle
};
enum {
    TERMS = 256,  // that the kernel sums before it adds them to a total
    // A holder's bytes for each term of a panel. A term may take two pages of copies, and a panel half of their ninth.
    TERM_BYTES = 2 * 4096 * 18,
};

struct product {
    const char *caller;
    int compute, in, out;  // types
    int64_t m, n, k, batches;
    double alpha[2], beta[2];
    struct factor {
        uintptr_t address;
        int64_t steps[3];  // from row to row, from column to column, and from matrix to matrix
        bool is_conjugated, is_vector;
    } of[MATRICES];
    bool is_native, may_use_tf32;
    // ---- of a panel of the terms ----
    struct factor carry;  // the totals of the panels before it; without an address, the launch has all terms
    bool is_first, is_last;
};

// ---- the arguments ----

static int compute_type_of(const struct mycel_blas_product *given)
{
    enum { HALF = 64, FLOAT = 68, DOUBLE = 70, INT = 72, FAST = 74 };  // each is followed by its pedantic form
    const bool is_complex = blas_type_of(given->a.type).parts == 2;
    const int named = given->compute & ~1;
    if (given->compute < HALF) return given->compute;
    if (named == FLOAT || named >= FAST) return is_complex ? MYCEL_BLAS_COMPLEX : MYCEL_BLAS_FLOAT;
    if (named == DOUBLE) return is_complex ? MYCEL_BLAS_DOUBLE_COMPLEX : MYCEL_BLAS_DOUBLE;
    return named == HALF ? MYCEL_BLAS_HALF : named == INT ? MYCEL_BLAS_INT : -1;
}

// The rows of cuBLAS's table for GemmEx, without complex numbers of 8 bits.
static bool are_types_offered(const struct product *p, int b_type)
{
    const bool is_small_float = p->in == MYCEL_BLAS_HALF || p->in == MYCEL_BLAS_BFLOAT;
    if (p->in != b_type || !blas_type_of(p->in).size) return false;
    if (p->in == MYCEL_BLAS_CHAR)
        return p->out == p->compute && (p->out == MYCEL_BLAS_INT || p->out == MYCEL_BLAS_FLOAT);
    if (is_small_float && p->compute == MYCEL_BLAS_FLOAT) return p->out == p->in || p->out == MYCEL_BLAS_FLOAT;
    return p->in == p->compute && p->out == p->compute && p->in != MYCEL_BLAS_BFLOAT && p->in != MYCEL_BLAS_INT;
}

// `rows` and `columns` count after the operation. False: it is invalid.
static bool take_matrix(struct factor *f, const struct mycel_blas_matrix *given, int64_t rows, int64_t columns)
{
    const bool is_plain = given->operation == MYCEL_BLAS_PLAIN;
    *f = (struct factor){.steps = {is_plain ? 1 : given->leading, is_plain ? given->leading : 1, given->batch_step},
                         .is_conjugated = given->operation == MYCEL_BLAS_ADJOINT};
    return (unsigned)given->operation <= MYCEL_BLAS_ADJOINT && given->leading >= MAX(1, is_plain ? rows : columns);
}

static bool take_vector(struct factor *f, const struct mycel_blas_matrix *given)
{
    const bool is_column = given->operation == MYCEL_BLAS_PLAIN;
    *f = (struct factor){.steps = {is_column ? given->leading : 0, is_column ? 0 : given->leading, given->batch_step},
                         .is_conjugated = given->operation == MYCEL_BLAS_ADJOINT,
                         .is_vector = true};
    return given->leading != 0;
}

// Returns the name of an invalid argument, or NULL.
static const char *take_factors(struct product *p, const struct mycel_blas_product *given)
{
    const bool is_gemv = given->kind == MYCEL_BLAS_GEMV, is_ger = given->kind == MYCEL_BLAS_GER;
    const bool is_plain = given->a.operation == MYCEL_BLAS_PLAIN;
    if (is_gemv) p->m = is_plain ? given->m : given->n, p->k = is_plain ? given->n : given->m, p->n = 1;
    if (p->m < 0 || p->n < 0 || p->k < 0 || p->batches < 0) return "a size";
    if (!(is_ger ? take_vector(&p->of[A], &given->a) : take_matrix(&p->of[A], &given->a, p->m, p->k)))
        return "the operation, leading dimension or increment of the first factor";
    if (!(is_ger || is_gemv ? take_vector(&p->of[B], &given->b) : take_matrix(&p->of[B], &given->b, p->k, p->n)))
        return "the operation, leading dimension or increment of the second factor";
    if (!(is_gemv ? take_vector(&p->of[C], &given->c) : take_matrix(&p->of[C], &given->c, p->m, p->n)))
        return "the leading dimension or increment of the result";
    return NULL;
}

// ---- launches ----

static uintptr_t first_element(const struct product *p, int which)
{
    const struct factor *f = &p->of[which];
    const uint32_t size = blas_type_of(which == C ? p->out : p->in).size;
    const int64_t lengths[] = {which == B ? p->k : p->m, which == A ? p->k : p->n};
    uintptr_t address = f->address;
    for (int axis = 0; axis < 2 && f->is_vector; axis++)
        address = blas_first_element(address, lengths[axis], f->steps[axis], size);
    return address;
}

static void add_matrix(struct library_launch *l, const struct product *p, int which)
{
    static const char *const names[] = {"the first factor", "the second factor", "the result"};
    const struct factor *f = &p->of[which];
    const uint32_t size = blas_type_of(which == C ? p->out : p->in).size;
    const int64_t lengths[] = {which == B ? p->k : p->m, which == A ? p->k : p->n, p->batches};
    library_add_pointer(l, blas_pointer(names[which], first_element(p, which), size, 3, lengths, f->steps));
}

static void add_factor(struct library_launch *l, const struct product *p, double x)
{
    if (p->compute == MYCEL_BLAS_INT)
        library_add_number(l, (int64_t)x);
    else
        library_add_real(l, x, blas_type_of(p->compute).part == MYCEL_BLAS_DOUBLE);
}

static uint32_t total_size(const struct product *p)
{
    return MAX(blas_type_of(p->compute).size, (uint32_t)sizeof(float));
}

static void add_carry(struct library_launch *l, const struct product *p)
{
    const int64_t lengths[] = {p->m, p->n};
    library_add_pointer(l, blas_pointer("the result", p->carry.address, total_size(p), 2, lengths, p->carry.steps));
    for (int axis = 0; axis < 2; axis++) library_add_number(l, p->carry.steps[axis]);
    library_add_number(l, p->is_first);
    library_add_number(l, p->is_last);
}

static uint64_t count_tiles(int64_t length, uint32_t tile)
{
    return ((uint64_t)length + tile - 1) / tile;
}

// 0: the product isn't tiled. A thread's registers hold its part of a large tile only if numbers have four bytes.
static uint32_t choose_tile(const struct product *p)
{
    const int64_t side = MIN(p->m, p->n);
    if (MIN(side, p->k) < TILED_LEAST || !library_has_only_gpus()) return 0;
    const uint64_t large = count_tiles(p->m, LARGE_TILE) * count_tiles(p->n, LARGE_TILE) * (uint64_t)p->batches;
    return total_size(p) == sizeof(float) && side > SMALL_TILE && large >= LARGE_TILES_LEAST ? LARGE_TILE : SMALL_TILE;
}

static void cut_into_tiles(struct library_launch *l, const struct product *p, uint32_t tile)
{
    const size_t size = strlen(l->macros);
    snprintf(l->macros + size, sizeof l->macros - size, " TILE=%u B_ADJACENT=%d", tile, p->of[B].steps[1] == 1);
    l->shape = (struct mycel_shape){3, {TILE_THREADS, 1, 1}, 0};
    l->call.over[0] = count_tiles(p->m, tile) * TILE_THREADS;
    l->call.over[1] = count_tiles(p->n, tile);
}

static void cut_into_rows(struct library_launch *l, const struct product *p)
{
    const size_t size = strlen(l->macros), in = blas_type_of(p->in).size;
    const uint32_t columns = p->n == 1 ? 1 : THREAD_COLUMNS * sizeof(float) / MAX(in, sizeof(float)) + (in > 8);
    snprintf(l->macros + size, sizeof l->macros - size, " COLUMNS=%u%s", columns, p->carry.address ? " CARRIES=1" : "");
    l->shape = columns == 1 ? (struct mycel_shape){3, {VECTOR_BLOCK_ROWS, 1, 1}, 0}
                            : (struct mycel_shape){3, {BLOCK_ROWS, BLOCK_COLUMN_GROUPS, 1}, 0};
    l->call.over[0] = (uint64_t)p->m;
    l->call.over[1] = count_tiles(p->n, columns);
}

// As BLAS has it, with a leading dimension. False: that can't express its steps.
static bool describe_factor(const struct factor *f, int64_t rows, int64_t columns, struct gpu_blas_layout *layout,
                            int32_t *operation)
{
    const int64_t lengths[] = {rows, columns};
    for (int turned = f->is_conjugated; turned < 2; turned++) {
        *layout = (struct gpu_blas_layout){lengths[!turned] > 1 ? f->steps[!turned] : lengths[turned], f->steps[2]};
        *operation = turned + f->is_conjugated;
        if ((lengths[turned] == 1 || f->steps[turned] == 1) && layout->leading >= lengths[turned])
            return f->steps[2] >= 0;
    }
    return false;
}

static union gpu_blas_scalar describe_scalar(int type, const double x[2])
{
    if (type == MYCEL_BLAS_INT) return (union gpu_blas_scalar){.integer = (int32_t)x[0]};
    if (blas_type_of(type).part == MYCEL_BLAS_DOUBLE) return (union gpu_blas_scalar){.doubles = {x[0], x[1]}};
    return (union gpu_blas_scalar){.floats = {(float)x[0], (float)x[1]}};
}

// False: only our kernel can compute it.
static bool describe_to_vendor(const struct product *p, struct gpu_blas_product *out)
{
    const int sum = p->compute == MYCEL_BLAS_HALF ? MYCEL_BLAS_FLOAT : p->compute;
    struct gpu_blas_shape *s = &out->shape;
    int32_t c_operation;
    if (!p->is_native || !p->k || !library_has_only_gpus()) return false;
    *out = (struct gpu_blas_product){
        .shape = {p->m, p->n, p->k, .batches = (int32_t)p->batches, .in = p->in, .out = p->out, .sum = sum,
                  .may_use_tf32 = p->may_use_tf32 && blas_type_of(p->in).part == MYCEL_BLAS_FLOAT},
        .alpha = describe_scalar(sum, p->alpha),
        .beta = describe_scalar(sum, p->beta)};
    return describe_factor(&p->of[A], p->m, p->k, &s->a, &s->a_operation) &&
           describe_factor(&p->of[B], p->k, p->n, &s->b, &s->b_operation) &&
           describe_factor(&p->of[C], p->m, p->n, &s->c, &c_operation) && c_operation == GPU_BLAS_PLAIN;
}

static void add_description(struct library_launch *l, struct gpu_blas_product *description)
{
    const size_t size = strlen(l->macros);
    snprintf(l->macros + size, sizeof l->macros - size, " DESCRIPTION=%zu", sizeof *description);
    l->call.values[l->call.count++] = (struct mycel_value){MYCEL_VALUE_BYTES, sizeof *description, description};
    l->call.flags |= MYCEL_CALL_PRODUCT;
}

static int launch_product(const struct product *p)
{
    const uint32_t tile = choose_tile(p);
    struct gpu_blas_product description;
    struct library_launch l = blas_launch(p->caller, tile ? "multiply_tiles" : "multiply");
    const struct blas_type in = blas_type_of(p->in);
    snprintf(l.macros, sizeof l.macros, "REAL=%s PARTS=%u IN=%d OUT=%d ADJACENT=%d", blas_arithmetic_of(p->compute),
             in.parts, in.part, blas_type_of(p->out).part, p->of[A].steps[0] == 1 && p->of[C].steps[0] == 1);
    if (tile)
        cut_into_tiles(&l, p, tile);
    else
        cut_into_rows(&l, p);
    l.call.over[2] = (uint64_t)p->batches;
    for (int which = 0; which < MATRICES; which++) add_matrix(&l, p, which);
    library_add_number(&l, p->m);
    library_add_number(&l, p->n);
    library_add_number(&l, p->k);
    for (int which = 0; which < MATRICES; which++)
        for (int axis = 0; axis < 3; axis++) library_add_number(&l, p->of[which].steps[axis]);
    for (int k = 0; k < 4; k++) add_factor(&l, p, (k < 2 ? p->alpha : p->beta)[k % 2]);
    for (int which = A; which <= B; which++) add_factor(&l, p, p->of[which].is_conjugated ? -1 : 1);
    if (p->carry.address) add_carry(&l, p);
    if (describe_to_vendor(p, &description)) add_description(&l, &description);
    return blas_run(&l);
}

// ---- panels ----

// Leaves the matrix only its rows and columns from these on.
static void skip_to(struct product *panel, const struct product *whole, int which, int64_t row, int64_t column)
{
    const struct factor *f = &whole->of[which];
    const uint32_t size = blas_type_of(which == C ? whole->out : whole->in).size;
    panel->of[which].address =
        first_element(whole, which) + (uintptr_t)((row * f->steps[0] + column * f->steps[1]) * size);
    panel->of[which].is_vector = false;
}

// `carry` has the totals of so many rows; NULL: the result itself has them.
static int launch_panels(const struct product *p, int64_t rows, int64_t terms, const struct mycel_array *carry)
{
    struct product panel = *p;
    int status = MYCEL_BLAS_OK;
    for (int64_t row = 0; row < p->m && !status; row += rows) {
        panel.m = MIN(rows, p->m - row);
        skip_to(&panel, p, C, row, 0);
        panel.carry = carry ? (struct factor){mycel_array_address(carry), .steps = {1, rows}} : panel.of[C];
        for (int64_t term = 0; term < p->k && !status; term += terms) {
            panel.k = MIN(terms, p->k - term);
            panel.is_first = term == 0;
            panel.is_last = term + terms >= p->k;
            skip_to(&panel, p, A, row, term);
            skip_to(&panel, p, B, term, 0);
            status = launch_product(&panel);
        }
    }
    return status;
}

// Unless a factor's terms lie side by side, a block reads a page of it for each. If a holder has no room for so many,
// the product runs in panels of terms, as in SUMMA. The totals are carried in their own type, so the bits stay the
// same.
static int multiply(const struct product *p)
{
    const bool has_strided_terms = p->of[A].steps[1] != 1 || p->of[B].steps[0] != 1;
    if (p->k <= TERMS || p->batches > 1 || !has_strided_terms) return launch_product(p);
    const struct library_pool pool = library_pool();
    const int64_t terms = (int64_t)MAX(pool.holder_bytes / TERM_BYTES / TERMS, 1) * TERMS;
    if (!pool.holder_bytes || p->k <= terms) return launch_product(p);
    const bool overwrites = p->beta[0] == 0 && p->beta[1] == 0;
    if (overwrites && blas_type_of(p->out).size == total_size(p)) return launch_panels(p, p->m, terms, NULL);
    const uint64_t row_bytes = (uint64_t)p->n * total_size(p);
    // A tiny holder needs most of its free memory for the panel itself.
    const uint64_t room = pool.free_bytes / (pool.holder_bytes < (uint64_t)TERMS * TERM_BYTES / 4 ? 6 : 3);
    const int64_t rows = MIN((int64_t)(room / row_bytes) / BLOCK_ROWS * BLOCK_ROWS, p->m);
    if (!rows) return launch_product(p);
    struct mycel_array *carry = library_open_array((uint64_t)rows * row_bytes);
    const int status = carry ? launch_panels(p, rows, terms, carry) : MYCEL_BLAS_FAILED;
    library_close_array(carry);
    return status;
}

// ---- batches of pointers ----

// The matrices from `first` on that lie evenly apart, and so can be one launch. It sets their steps.
static int64_t count_even_matrices(struct product *p, const uintptr_t *pointers, int64_t count, int64_t first)
{
    int64_t even = count - first;
    for (int which = 0; which < MATRICES; which++) {
        const uintptr_t *at = pointers + which * count + first;
        const int64_t size = blas_type_of(which == C ? p->out : p->in).size,
                      apart = even > 1 ? (int64_t)(at[1] - *at) : 0;
        int64_t run = 1;
        while (run < even && apart % size == 0 && at[run] - at[run - 1] == (uintptr_t)apart) run++;
        even = library_count_in_one_array(*at, apart, run);
        p->of[which].address = *at;
        p->of[which].steps[2] = apart / size;
    }
    return even;
}

// The host reads the pointers, so no kernel follows stored ones, which would keep it off GPUs.
static int multiply_pointed(struct product *p, const struct mycel_blas_product *given)
{
    const void *const tables[MATRICES] = {given->a.data, given->b.data, given->c.data};
    const int64_t count = p->batches;
    const size_t bytes = (size_t)count * sizeof(uintptr_t);
    uintptr_t *pointers = calloc(MATRICES, bytes);
    int status = pointers ? MYCEL_BLAS_OK : MYCEL_BLAS_NO_MEMORY;
    for (int which = p->k ? A : C; which < MATRICES && !status; which++)
        if (mycel_host_copy(pointers + which * count, bytes, tables[which], bytes, bytes, 1, MYCEL_HOST_BY_ADDRESS))
            status = MYCEL_BLAS_FAILED;
    for (int64_t first = 0; first < count && !status; first += p->batches) {
        p->batches = count_even_matrices(p, pointers, count, first);
        status = multiply(p);
    }
    free(pointers);
    return status;
}

static int multiply_given(const struct mycel_blas_handle *handle, const struct mycel_blas_product *given,
                          bool is_native)
{
    enum { TF32_MATH = 3, FAST_COMPUTE = 74 };  // CUBLAS_TF32_TENSOR_OP_MATH; the first CUBLAS_COMPUTE_32F_FAST
    struct product p = {given->caller, compute_type_of(given), given->a.type, given->c.type, given->m, given->n,
                        given->k,      given->batches,         .beta = {1, 0}};
    if (!handle) return MYCEL_BLAS_NO_HANDLE;
    p.is_native = is_native;
    p.may_use_tf32 = handle->math == TF32_MATH || given->compute >= FAST_COMPUTE;
    const char *invalid = take_factors(&p, given);
    if (invalid) return host_refuse(MYCEL_BLAS_INVALID, "%s does nothing, since %s is invalid", p.caller, invalid);
    if (!are_types_offered(&p, given->b.type)) {
        library_refuse("%s isn't offered for these types of elements", p.caller);
        return MYCEL_BLAS_UNSUPPORTED;
    }
    if (!p.m || !p.n || !p.batches || (given->kind == MYCEL_BLAS_GEMV && !p.k)) return MYCEL_BLAS_OK;
    int status = blas_read_scalar(handle, p.compute, given->alpha, p.alpha);
    if (!status && given->kind != MYCEL_BLAS_GER) status = blas_read_scalar(handle, p.compute, given->beta, p.beta);
    if (status) return status;
    if (p.alpha[0] == 0 && p.alpha[1] == 0) p.k = 0;  // BLAS then reads no factor
    if (!p.k) p.alpha[0] = p.alpha[1] = 0;
    if (given->has_pointers) return multiply_pointed(&p, given);
    p.of[A].address = (uintptr_t)given->a.data;
    p.of[B].address = (uintptr_t)given->b.data;
    p.of[C].address = (uintptr_t)given->c.data;
    return multiply(&p);
}

int mycel_blas_multiply(const struct mycel_blas_handle *handle, const struct mycel_blas_product *given)
{
    return multiply_given(handle, given, false);
}

int mycel_blas_multiply_natively(const struct mycel_blas_handle *handle, const struct mycel_blas_product *given)
{
    return multiply_given(handle, given, true);
}
