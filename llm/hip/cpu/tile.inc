// Register tile (micro-kernel) of all products: R rows by TILE_COLUMNS columns, with one accumulator per output that
// starts from +0 and adds by fma in ascending order of k. Callers split contractions at multiples of 512, so a tile
// never crosses one.
//
// Shapes:
//   FULL      all rows use every k.
//   LOWER     all rows use k < depth; then follows a triangle of R - 1 more k, of which row r uses the first r. Rows
//             are queries, k are keys: row r attends to key t if r >= t.
//   UPPER     begins with a triangle of R k, of which row r uses the last R - r; then all rows use `depth` more. Rows
//             are keys, k are queries.
//   COPYING   FULL, and packs A while reading it.
//   STRIDED   FULL with padded rows of B at a distance of b_step; a packed panel's rows are contiguous.

#if W == 16
#define TILE_ROWS    14
#define TILE_VECTORS 2
#elif W == 8
#define TILE_ROWS    6
#define TILE_VECTORS 2
#elif W == 4
#define TILE_ROWS    6
#define TILE_VECTORS 4
#else
#define TILE_ROWS    4
#define TILE_VECTORS 4
#endif
#define TILE_COLUMNS (TILE_VECTORS * W)
#define TILE_STEP    ((TILE_ROWS + W - 1) / W * W)  // of packed rows: whole vectors, so no store crosses a line

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define TILE_SLOW 1  // instrumented, the unrolled tiles take minutes to compile
#endif
#endif

#ifdef TILE_SLOW
#define TILE_UNROLL
#else
#define TILE_UNROLL _Pragma("clang loop unroll(full)")
#endif

enum shape { FULL, LOWER, UPPER, COPYING, STRIDED };

struct tile {
    const float *a;  // element (row r, index k) at a[r * row_step + k * k_step]
    size_t row_step, k_step;
    const float *b;  // row k at b + k * b_step, with `columns` readable elements; if padded, TILE_COLUMNS
    size_t b_step;
    size_t depth;      // number of k
    const float *add;  // or NULL; at ldc
    float *c;
    size_t ldc;
    size_t columns;     // columns to write, at most TILE_COLUMNS
    float *copy;        // COPYING: [depth][TILE_STEP]
    float *b_copy;      // for a B that isn't packed: gets its panel while it is read; or NULL
    const float *soon;  // the next tile's rows of A, to prefetch; or NULL
};

#define TILE_FETCH 32  // k per prefetch: two cache lines of a row

// Unrolling of the loop over packed columns. With eight lanes, an iteration has only 20 instructions, so loop overhead
// costs a tenth of the time on a core that is shared by two threads.
#define TILE_TURN (W == 8 ? 4 : 1)

// Prefetches columns [k, end) of the next tile's rows.
INLINE void tile_fetch(const struct tile *t, size_t k, size_t end, int rows)
{
    for (int r = 0; r < rows; r++) {
        for (size_t at = k; at < end; at += 16) __builtin_prefetch(t->soon + (size_t)r * t->row_step + at);
    }
}

// Prefetch for strided access with a distance of a matrix row per k: both cache lines that a tile may touch, early into
// L2 and late into L1. With a power of two as distance, L1 has room for few of them.
INLINE void tile_fetch_ahead(const float *at, size_t step, size_t width)
{
    __builtin_prefetch(at + 8 * step);
    __builtin_prefetch(at + 8 * step + width - 1);
    __builtin_prefetch(at + 48 * step, 0, 2);
    __builtin_prefetch(at + 48 * step + width - 1, 0, 2);
}

// Addresses of a tile's rows of A: seven relative to `low` and seven to `high`, in bytes, so that each fits one x86
// addressing mode (base + scaled index). Separate additions would compete with the fma for ports.
struct tile_rows_at {
    const char *low, *high;
    size_t one, three, five;
};

INLINE struct tile_rows_at tile_rows_of(const struct tile *t)
{
    const size_t step = t->row_step * sizeof(float);
    struct tile_rows_at x = {(const char *)t->a, (const char *)t->a + 7 * step, step, 3 * step, 5 * step};
    __asm__("" : "+r"(x.three), "+r"(x.five));  // opaque: else the compiler recomputes them from `one` in the loop
    return x;
}

// Keeps the compiler from storing one pointer per row in memory. With eight lanes, no rows are at `high`.
#if TILE_ROWS > 7
#define TILE_OPAQUE(at) __asm__("" : "+r"((at).low), "+r"((at).high))
#else
#define TILE_OPAQUE(at) __asm__("" : "+r"((at).low))
#endif

INLINE float tile_row(const struct tile_rows_at *x, int r)
{
    const char *base = r < 7 ? x->low : x->high;
    const size_t at[7] = {0, x->one, 2 * x->one, x->three, 4 * x->one, x->five, 2 * x->three};
    return *(const float *)(const void *)(base + at[r % 7]);
}

INLINE void tile_step(int first, int last, vf (*acc)[TILE_VECTORS], const struct tile *t, const float *a,
                      const struct tile_rows_at *rows_at, const float *b, float *b_copy, bool unit_rows, bool padded)
{
    vf column[TILE_VECTORS];
    for (int v = 0; v < TILE_VECTORS; v++) {
        size_t at = (size_t)v * W;
        column[v] = padded ? v_load(b + at) : t->columns > at ? v_load_n(b + at, t->columns - at) : v_set(0);
        if (!padded && b_copy) v_store(b_copy + at, column[v]);
    }
    TILE_UNROLL
    for (int r = first; r < last; r++) {
        vf x = v_set(unit_rows ? a[r] : tile_row(rows_at, r));
        for (int v = 0; v < TILE_VECTORS; v++) acc[r][v] = v_fma(x, column[v], acc[r][v]);
    }
}

// Stores a tile at the right edge. Not inlined: unrolled in each body, it would be a third of the code to compile.
__attribute__((noinline)) static void tile_store_edge(int rows, const vf (*acc)[TILE_VECTORS], const struct tile *t)
{
    for (int r = 0; r < rows; r++) {
        for (size_t at = 0, v = 0; at < t->columns; at += W, v++) {
            const size_t n = t->columns - at;
            vf x = acc[r][v];
            if (t->add) x = v_add(v_load_n(t->add + (size_t)r * t->ldc + at, n), x);
            v_store_n(t->c + (size_t)r * t->ldc + at, x, n);
        }
    }
}

// Stores a tile. Full tiles have no branches between stores: a dozen per tile cost 6 % of a product over k = 128.
INLINE void tile_store(const int rows, vf (*acc)[TILE_VECTORS], const struct tile *t)
{
    float *c = t->c;
    const float *add = t->add;
    if (t->columns == TILE_COLUMNS && !add) {
        TILE_UNROLL
        for (int r = 0; r < rows; r++, c += t->ldc) {
            for (int v = 0; v < TILE_VECTORS; v++) v_store(c + v * W, acc[r][v]);
        }
    } else if (t->columns == TILE_COLUMNS) {
        TILE_UNROLL
        for (int r = 0; r < rows; r++, c += t->ldc, add += t->ldc) {
            for (int v = 0; v < TILE_VECTORS; v++) v_store(c + v * W, v_add(v_load(add + v * W), acc[r][v]));
        }
    } else {
        vf edge[TILE_ROWS][TILE_VECTORS];  // a copy: taking the accumulators' address would move them out of registers
        TILE_UNROLL
        for (int r = 0; r < rows; r++) {
            for (int v = 0; v < TILE_VECTORS; v++) edge[r][v] = acc[r][v];
        }
        tile_store_edge(rows, edge, t);
    }
}

INLINE void tile_body(const int rows, const enum shape shape, const bool unit_rows, const bool padded,
                      const struct tile *t)
{
    vf acc[TILE_ROWS][TILE_VECTORS];
    TILE_UNROLL
    for (int r = 0; r < rows; r++) {
        for (int v = 0; v < TILE_VECTORS; v++) acc[r][v] = v_set(0);
    }
    if (t->add) {  // prefetch: read at the end
        for (int r = 0; r < rows; r++) {
            __builtin_prefetch(t->add + (size_t)r * t->ldc);
            __builtin_prefetch(t->add + (size_t)r * t->ldc + TILE_COLUMNS - 1);
        }
    }
    const float *a = t->a, *b = t->b;
    struct tile_rows_at at = tile_rows_of(t);
    const size_t b_step = padded && (shape == FULL || shape == COPYING) ? TILE_COLUMNS : t->b_step;
    const size_t k_step = unit_rows && padded && shape == FULL ? TILE_STEP : t->k_step;
#define TILE_NEXT a += k_step, at.low += sizeof(float), at.high += sizeof(float), b += b_step
    if (shape == UPPER) {
        TILE_UNROLL
        for (int i = 0; i < rows; i++, TILE_NEXT) tile_step(0, i + 1, acc, t, a, &at, b, NULL, unit_rows, padded);
    }
    float *b_copy = padded ? NULL : t->b_copy;
    for (size_t k = 0, end; k < t->depth;) {
        end = t->depth - k < TILE_FETCH ? t->depth : k + TILE_FETCH;
        if (padded && !unit_rows && t->soon) tile_fetch(t, k, end, rows);
        for (; TILE_TURN > 1 && padded && shape != COPYING && k + TILE_TURN <= end; k += TILE_TURN) {
            if (!unit_rows) TILE_OPAQUE(at);
            TILE_UNROLL
            for (int i = 0; i < TILE_TURN; i++, TILE_NEXT)
                tile_step(0, rows, acc, t, a, &at, b, NULL, unit_rows, padded);
        }
        for (; k < end; k++, TILE_NEXT) {
            if (!unit_rows) TILE_OPAQUE(at);
            if (shape == COPYING) {
                tile_fetch_ahead(a, t->k_step, (size_t)rows);
                for (int r = 0; r < rows; r += W)
                    v_store(t->copy + k * TILE_STEP + r, v_load_n(a + r, (size_t)(rows - r)));
            }
            if (b_copy) {
                __builtin_prefetch(b + 16 * t->b_step);
                __builtin_prefetch(b + 16 * t->b_step + TILE_COLUMNS - 1);
            }
            tile_step(0, rows, acc, t, a, &at, b, b_copy, unit_rows, padded);
            if (b_copy) b_copy += TILE_COLUMNS;
        }
    }
    if (shape == LOWER) {
        TILE_UNROLL
        for (int i = 1; i < rows; i++, TILE_NEXT) tile_step(i, rows, acc, t, a, &at, b, NULL, unit_rows, padded);
    }
#undef TILE_NEXT
    tile_store(rows, acc, t);
}

#ifdef TILE_SLOW
INLINE void tile_of(size_t rows, enum shape shape, bool unit_rows, bool padded, const struct tile *t)
{
    tile_body((int)rows, shape, unit_rows, padded, t);
}
#else
#define TILE_CASE(R)                               \
    case R:                                        \
        tile_body(R, shape, unit_rows, padded, t); \
        break;

// One instance for each number of rows, so that all accumulators are registers.
INLINE void tile_of(size_t rows, const enum shape shape, const bool unit_rows, const bool padded, const struct tile *t)
{
    switch (rows) {
        TILE_CASE(1)
        TILE_CASE(2)
        TILE_CASE(3)
        TILE_CASE(4)
#if TILE_ROWS > 4
        TILE_CASE(5)
        TILE_CASE(6)
#endif
#if TILE_ROWS > 6
        TILE_CASE(7)
        TILE_CASE(8)
        TILE_CASE(9)
        TILE_CASE(10)
        TILE_CASE(11)
        TILE_CASE(12)
        TILE_CASE(13)
        TILE_CASE(14)
#endif
    default: check(false);
    }
}
#endif

// A is row-major (row_step, 1); B is packed and padded.
static void tile_rows(size_t rows, const struct tile *t)
{
    tile_of(rows, FULL, false, true, t);
}

// The same with padded rows of B at a distance of b_step.
static void tile_rows_strided(size_t rows, const struct tile *t)
{
    tile_of(rows, STRIDED, false, true, t);
}

// A is column-major (1, k_step): a packed panel, or a transposed matrix in place.
static void tile_packed(size_t rows, const struct tile *t)
{
    tile_of(rows, FULL, true, true, t);
}

// The same, and packs A for the following tiles.
static void tile_copying(size_t rows, const struct tile *t)
{
    tile_of(rows, COPYING, true, true, t);
}

// The same with a B that isn't packed.
static void tile_copying_open(size_t rows, const struct tile *t)
{
    tile_of(rows, COPYING, true, false, t);
}

// tile_rows and tile_packed with a B that isn't packed, `columns` wide.
static void tile_rows_open(size_t rows, const struct tile *t)
{
    if (t->columns == TILE_COLUMNS && !t->b_copy)
        tile_rows_strided(rows, t);
    else
        tile_of(rows, FULL, false, false, t);
}

static void tile_packed_open(size_t rows, const struct tile *t)
{
    tile_of(rows, FULL, true, false, t);
}

// Number of rows for the next instance of a triangle. Triangles are unrolled by rows and k, so only 14, 8, 4, 2 and 1
// rows have one, a quarter of the code for all numbers. Others are split, which happens only at the end of a text. Sums
// don't change: rows [s, s + n) form a triangle as well.
INLINE size_t triangle_rows(size_t rows, bool whole)
{
    if (whole && rows == TILE_ROWS) return rows;
    return rows >= 8 ? 8 : rows >= 4 ? 4 : rows >= 2 ? 2 : 1;
}

INLINE void triangle_of(size_t rows, const enum shape shape, const bool unit_rows, const bool padded,
                        const struct tile *t)
{
#ifdef TILE_SLOW
    tile_body((int)rows, shape, unit_rows, padded, t);
#else
    switch (rows) {
        TILE_CASE(1)
        TILE_CASE(2)
        TILE_CASE(4)
#if TILE_ROWS > 8
        TILE_CASE(8)
#endif
#if TILE_ROWS > 4
    case TILE_ROWS:
        if (padded) tile_body(TILE_ROWS, shape, unit_rows, padded, t);
        break;
#endif
    default: check(false);
    }
#endif
}

static void tile_lower(size_t rows, const struct tile *t)
{
    const bool whole = t->columns == TILE_COLUMNS;
    struct tile part = *t;
    for (size_t at = 0, n; at < rows; at += n) {
        n = triangle_rows(rows - at, whole);
        if (whole)
            triangle_of(n, LOWER, false, true, &part);
        else
            triangle_of(n, LOWER, false, false, &part);
        part.a += n * t->row_step;
        part.c += n * t->ldc;
        if (part.add) part.add += n * t->ldc;
        part.depth += n;
    }
}

static void tile_upper(size_t rows, const struct tile *t)
{
    const bool whole = t->columns == TILE_COLUMNS;
    struct tile part = *t;
    for (size_t at = 0, n; at < rows; at += n) {
        n = triangle_rows(rows - at, whole);
        part.depth = t->depth + rows - at - n;
        if (whole)
            triangle_of(n, UPPER, true, true, &part);
        else
            triangle_of(n, UPPER, true, false, &part);
        part.a += n * (1 + t->k_step);
        part.b += n * t->b_step;
        part.c += n * t->ldc;
        if (part.add) part.add += n * t->ldc;
    }
}
