// Attention with a KV cache, in the order of operations of struct hip_attention. For each key head, a chunk of
// HIP_CHUNK positions has the keys, [panel of HIP_PANEL positions][element][position], then the values,
// [position][element]: both as the right side of a product.

_Static_assert(HIP_PANEL % TILE_COLUMNS == 0 && HIP_CHUNK % HIP_PANEL == 0, "tiles read whole panels");

INLINE float *attend_keys(const struct hip_attend *a, size_t position, size_t kv)
{
    float *chunk = a->chunks[position / HIP_CHUNK] + a->at + kv * 2 * HIP_CHUNK * a->head_dim;
    return chunk + position % HIP_CHUNK / HIP_PANEL * HIP_PANEL * a->head_dim + position % HIP_PANEL;
}

INLINE float *attend_values(const struct hip_attend *a, size_t position, size_t kv)
{
    return a->chunks[position / HIP_CHUNK] + a->at +
           (kv * 2 * HIP_CHUNK + HIP_CHUNK + position % HIP_CHUNK) * a->head_dim;
}

static void attend_remember(const struct hip_attend *a, size_t row, size_t kv)
{
    const float *k = a->k + row * a->ld + kv * a->head_dim, *v = a->v + row * a->ld + kv * a->head_dim;
    float *keys = attend_keys(a, a->first + row, kv);
    for (size_t d = 0; d < a->head_dim; d++) keys[d * HIP_PANEL] = k[d];
    memcpy(attend_values(a, a->first + row, kv), v, a->head_dim * sizeof *v);
}

// Queries in one register tile: adjacent heads at one position, or one head at consecutive positions of a chunk.
struct attend_tile {
    const float *q;
    float *y, *scores;                             // of the first query; scores[j - begin of the group] is position j's
    size_t q_step, y_step, count, position, head;  // head and position: of the first query
    size_t begin;                                  // positions before it are masked
    float sums[TILE_ROWS];                         // of the exponentials
    bool one_position;
};

// Tiles of one key head, which share each read of keys and values from memory. Larger groups read less, but then their
// scores (ATTEND_SCORES floats) don't fit the caches.
enum { ATTEND_TILES = 16, ATTEND_SCORES = 1 << 20 };
struct attend_group {
    const struct hip_attend *a;
    enum hip_kept type;
    size_t kv, tiles, queries;
    size_t from, end;     // positions visible to any of them
    size_t begin, pitch;  // of scores: position of the first one, and distance between queries
    float *scores, *room;
    struct attend_tile tile[ATTEND_TILES];
};

// Floats at the end of a thread's scratch: a panel's keys, or a chunk's values as wide as a tile.
enum {
    ATTEND_ROOM =
        HIP_CHUNK * TILE_COLUMNS > HIP_PANEL *HIP_MAX_HEAD_DIM ? HIP_CHUNK *TILE_COLUMNS : HIP_PANEL *HIP_MAX_HEAD_DIM
};

INLINE size_t attend_visible(const struct attend_tile *x)
{
    return x->position + (x->one_position ? 1 : x->count);
}

// First position visible to the query at `position`; attend_begin: the beginning of its panel.
INLINE size_t attend_seen(const struct hip_attend *a, size_t position)
{
    return a->window && a->window <= position ? position + 1 - a->window : 0;
}

INLINE size_t attend_begin(const struct hip_attend *a, size_t position)
{
    return attend_seen(a, position) / HIP_PANEL * HIP_PANEL;
}

// Prefetch of the head's keys or values in a chunk, in equal parts while earlier ones are used.
struct attend_ahead {
    const uint8_t *at, *end;
    size_t each;
};

INLINE struct attend_ahead attend_ahead(const struct attend_group *g, size_t position, bool values, size_t calls)
{
    if (position >= g->end) return (struct attend_ahead){0};
    const struct hip_kept_head head = hip_kept_head(g->type, g->a->head_dim);
    const size_t size = values ? head.values : head.values / (HIP_CHUNK / HIP_PANEL);
    const uint8_t *at =
        kept_chunk(g->a, position, g->kv, head.size) + (values ? head.values : position % HIP_CHUNK / HIP_PANEL * size);
    return (struct attend_ahead){at, at + size, (size / 64 + calls - 1) / calls * 64};
}

INLINE void attend_fetch(struct attend_ahead *x)
{
    if (x->at == x->end) return;
    const uint8_t *stop = x->end - x->at < (ptrdiff_t)x->each ? x->end : x->at + x->each;
    for (; x->at < stop; x->at += 64) __builtin_prefetch(x->at, 0, 2);
}

static void attend_scores(const struct attend_group *g)
{
    const struct hip_attend *a = g->a;
    for (size_t j = g->from; j < g->end; j += HIP_PANEL) {
        const float *keys = g->room;
        if (g->type == HIP_KEPT_F32)
            keys = attend_keys(a, j, g->kv);
        else
            kept_keys(a, g->type, j, g->kv, g->room);
        struct attend_ahead next = attend_ahead(g, j + HIP_PANEL, false, g->tiles * (HIP_PANEL / TILE_COLUMNS));
        for (const struct attend_tile *x = g->tile; x < g->tile + g->tiles; x++) {
            const size_t stop = attend_visible(x) < j + HIP_PANEL ? attend_visible(x) : j + HIP_PANEL;
            for (size_t at = x->begin > j ? stop : j; at < stop; at += TILE_COLUMNS) {
                const struct tile t = {.a = x->q,
                                       .row_step = x->q_step,
                                       .b = keys + (at - j),
                                       .b_step = HIP_PANEL,
                                       .depth = a->head_dim,
                                       .c = x->scores + (at - g->begin),
                                       .ldc = g->pitch,
                                       .columns = TILE_COLUMNS};
                attend_fetch(&next);
                tile_rows_strided(x->count, &t);
            }
        }
    }
}

// Replaces scores by their exponentials, and by +0 where masked.
static void attend_exponentials(const struct attend_group *g, struct attend_tile *x)
{
    const struct hip_attend *a = g->a;
    for (size_t r = 0; r < x->count; r++) {
        const size_t position = x->position + (x->one_position ? 0 : r), seen = attend_seen(a, position);
        float *s = x->scores + r * g->pitch;
        const float *sink = a->sinks ? a->sinks + x->head + (x->one_position ? r : 0) : NULL;
        memset(s + (x->begin - g->begin), 0, (seen - x->begin) * sizeof *s);
        x->sums[r] = attention_exponentials(s + (seen - g->begin), position + 1 - seen, a->scale, sink);
    }
}

// Adds a chunk's values to the outputs' elements from `d` on. `values` has these elements for each position, `step`
// apart.
INLINE void attend_product(const struct attend_group *g, const struct attend_tile *x, size_t chunk, size_t d,
                           const float *values, size_t step)
{
    const size_t dim = g->a->head_dim, from = x->begin > chunk ? x->begin : chunk;
    const bool last = x->position - chunk < HIP_CHUNK;
    struct tile t = {.a = x->scores + (from - g->begin),
                     .row_step = g->pitch,
                     .b = values + (from - chunk) * step,
                     .b_step = step,
                     .depth = (last ? x->position + 1 : chunk + HIP_CHUNK) - from,
                     .c = x->y + d,
                     .ldc = x->y_step,
                     .columns = dim - d < TILE_COLUMNS ? dim - d : TILE_COLUMNS};
    t.add = x->begin < chunk ? t.c : NULL;
    if (last && !x->one_position)
        tile_lower(x->count, &t);
    else
        tile_rows_open(x->count, &t);
}

// Whether any position of the chunk is visible to the tile.
INLINE bool attend_sees(const struct attend_tile *x, size_t chunk)
{
    return x->begin < chunk + HIP_CHUNK && x->position >= chunk;
}

static void attend_divide(const struct attend_group *g, const struct attend_tile *x, size_t chunk)
{
    const size_t from = x->begin > chunk ? x->begin : chunk;
    for (size_t r = 0; r < x->count; r++) {
        const size_t end = x->position + (x->one_position ? 0 : r) + 1, stop = chunk + HIP_CHUNK;
        row_divide(x->scores + r * g->pitch + (from - g->begin), (end < stop ? end : stop) - from, x->sums[r]);
    }
}

static void attend_outputs(const struct attend_group *g)
{
    const struct hip_attend *a = g->a;
    for (size_t chunk = g->from / HIP_CHUNK * HIP_CHUNK; chunk < g->end; chunk += HIP_CHUNK) {
        const size_t count = g->end - chunk < HIP_CHUNK ? g->end - chunk : HIP_CHUNK;
        for (const struct attend_tile *x = g->tile; x < g->tile + g->tiles; x++)
            if (attend_sees(x, chunk)) attend_divide(g, x, chunk);
        const size_t slices = (a->head_dim + TILE_COLUMNS - 1) / TILE_COLUMNS;
        struct attend_ahead next = attend_ahead(g, chunk + HIP_CHUNK, true, g->tiles * slices);
        for (size_t d = 0; d < a->head_dim; d += TILE_COLUMNS) {
            const size_t columns = a->head_dim - d < TILE_COLUMNS ? a->head_dim - d : TILE_COLUMNS;
            if (g->type != HIP_KEPT_F32) kept_values(a, g->type, chunk, count, g->kv, d, columns, g->room);
            const float *values = g->type == HIP_KEPT_F32 ? attend_values(a, chunk, g->kv) + d : g->room;
            const size_t step = g->type == HIP_KEPT_F32 ? a->head_dim : TILE_COLUMNS;
            for (const struct attend_tile *x = g->tile; x < g->tile + g->tiles; x++)
                if (attend_sees(x, chunk)) {
                    attend_fetch(&next);
                    attend_product(g, x, chunk, d, values, step);
                }
        }
    }
}

// The tile from query `i` on (head i / rows, row i % rows), with at most `most` queries, all before `end`.
static struct attend_tile attend_tile_at(const struct hip_attend *a, size_t i, size_t end, size_t most)
{
    const size_t dim = a->head_dim, h = i / a->rows, row = i % a->rows, group = a->heads / a->kv_heads;
    const bool one = a->rows == 1;
    struct attend_tile x = {.q = a->q + row * a->ld + h * dim,
                            .y = a->y + (row * a->heads + h) * dim,
                            .q_step = one ? dim : a->ld,
                            .y_step = one ? dim : (size_t)a->heads * dim,
                            .position = a->first + row,
                            .head = h,
                            .one_position = one};
    const size_t in_chunk = HIP_CHUNK - x.position % HIP_CHUNK, in_head = a->rows - row;
    size_t left_here = one ? (h / group + 1) * group - h : in_head < in_chunk ? in_head : in_chunk;
    if (end - i < left_here) left_here = end - i;
    const size_t tiles = (left_here + most - 1) / most;
    x.count = (left_here + tiles - 1) / tiles;  // balances the tiles' heights
    x.begin = attend_begin(a, x.position);
    return x;
}

static void attend_queries(const struct hip_attend *a, enum hip_kept type, struct cpu_range part, float *scratch)
{
    const size_t group = a->heads / a->kv_heads, begin = attend_begin(a, a->first);
    struct attend_group g = {.a = a, .type = type, .begin = begin, .scores = scratch};
    // The distance isn't a power of two, which would map all queries to few sets of the L1 cache.
    g.pitch = (a->first + a->rows - begin + HIP_PANEL - 1) / HIP_PANEL * HIP_PANEL + HIP_PANEL / 2;
    g.room = scratch + CPU_SCRATCH - ATTEND_ROOM;
    const size_t fit = (CPU_SCRATCH - ATTEND_ROOM) / g.pitch, most = fit < TILE_ROWS ? fit : TILE_ROWS;
    check(most);
    for (size_t i = part.from; i < part.to;) {
        g.kv = i / a->rows / group;
        g.tiles = g.queries = g.end = 0;
        g.from = SIZE_MAX;
        while (i < part.to && i / a->rows / group == g.kv && g.tiles < ATTEND_TILES) {
            struct attend_tile x = attend_tile_at(a, i, part.to, most);
            if (g.tiles && (g.queries + x.count) * g.pitch > ATTEND_SCORES) break;
            x.scores = g.scores + g.queries * g.pitch;
            g.tile[g.tiles++] = x;
            g.queries += x.count;
            i += x.count;
            g.from = x.begin < g.from ? x.begin : g.from;
            g.end = attend_visible(&x) > g.end ? attend_visible(&x) : g.end;
        }
        attend_scores(&g);
        for (size_t k = 0; k < g.tiles; k++) attend_exponentials(&g, &g.tile[k]);
        attend_outputs(&g);
    }
}

INLINE void attend_all(const struct hip_attend *a, enum hip_kept type, const struct cpu_worker *w)
{
    check(!a->places);
    check(a->rows && a->kv_heads && a->heads % a->kv_heads == 0);
    const struct cpu_range new = cpu_part(w, (size_t)a->rows * a->kv_heads, 1);
    for (size_t i = new.from; i < new.to; i++) {
        if (type == HIP_KEPT_F32)
            attend_remember(a, i / a->kv_heads, i % a->kv_heads);
        else
            kept_remember(a, type, i / a->kv_heads, i % a->kv_heads);
    }
    cpu_barrier(w);
    attend_queries(a, type, cpu_part(w, (size_t)a->heads * a->rows, 1), w->scratch);
}

static void kernel_attend(const void *args, const struct cpu_worker *w)
{
    attend_all(args, HIP_KEPT_F32, w);
}

static void kernel_attend_kept(const void *args, const struct cpu_worker *w)
{
    const struct hip_attend_kept *a = args;
    attend_all(&a->of, a->type, w);
}
