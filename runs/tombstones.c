#include "runs/tombstones.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { FLOOR_BEHIND_MS = 24 * 3600 * 1000 };

struct tombstone_series {
    struct job_origin mark;  // its jobs dated before mark.created_ms are forgotten
    uint32_t count;          // its rows
};

enum core_err tombstones_open(struct tombstones *t, uint32_t max)
{
    check(max > 0);
    *t = (struct tombstones){
        .max = max, .rows = calloc(max + 1, sizeof *t->rows), .series = calloc(2 * (size_t)max, sizeof *t->series)};
    return t->rows && t->series ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void tombstones_close(struct tombstones *t)
{
    free(t->rows);
    free(t->series);
    free(t->undated);
    *t = (struct tombstones){0};
}

// ---- series ----

static bool same_series(const struct job_origin *a, const struct job_origin *b)
{
    return a->kind == b->kind && id_equal(&a->maker, &b->maker);
}

static uint64_t just_after(uint64_t ms)
{
    return ms < UINT64_MAX ? ms + 1 : ms;
}

static struct tombstone_series *find_series(const struct tombstones *t, const struct job_origin *origin)
{
    for (uint32_t i = 0; i < t->series_count; i++)
        if (same_series(&t->series[i].mark, origin)) return &t->series[i];
    return NULL;
}

static void raise_to(uint64_t *mark_ms, uint64_t ms)
{
    if (ms > *mark_ms) *mark_ms = ms;
}

// Folds the lowest watermark into the floor, and returns its place. Some series has no rows, since there are more.
static struct tombstone_series *evict_series(struct tombstones *t, uint64_t unix_ms)
{
    struct tombstone_series *lowest = NULL;
    for (struct tombstone_series *s = t->series; s < t->series + t->series_count; s++)
        if (!s->count && (!lowest || s->mark.created_ms < lowest->mark.created_ms)) lowest = s;
    check(lowest);
    const uint64_t most_ms = unix_ms > FLOOR_BEHIND_MS ? unix_ms - FLOOR_BEHIND_MS : 0;
    raise_to(&t->floor_ms, lowest->mark.created_ms < most_ms ? lowest->mark.created_ms : most_ms);
    return lowest;
}

static struct tombstone_series *make_series(struct tombstones *t, const struct job_origin *origin, uint64_t unix_ms)
{
    struct tombstone_series *s = find_series(t, origin);
    if (s) return s;
    s = t->series_count < 2 * t->max ? &t->series[t->series_count++] : evict_series(t, unix_ms);
    *s = (struct tombstone_series){.mark = {.maker = origin->maker, .kind = origin->kind, .created_ms = t->floor_ms}};
    return s;
}

// ---- adding ----

// The oldest goes first, so a few jobs from a clock that was far ahead don't raise the watermark.
static void fold_row(struct tombstones *t)
{
    struct tombstone_series *largest = t->series;
    struct tombstone *oldest = NULL;
    for (struct tombstone_series *s = t->series; s < t->series + t->series_count; s++)
        if (s->count > largest->count) largest = s;
    for (struct tombstone *row = t->rows; row < t->rows + t->count; row++)
        if (same_series(&row->origin, &largest->mark) &&
            (!oldest || row->origin.created_ms < oldest->origin.created_ms))
            oldest = row;
    check(oldest);
    raise_to(&largest->mark.created_ms, just_after(oldest->origin.created_ms));
    largest->count--;
    *oldest = t->rows[--t->count];
}

void tombstones_add(struct tombstones *t, const struct tombstone *row, uint64_t unix_ms)
{
    if (tombstones_has(t, &row->run)) return;
    make_series(t, &row->origin, unix_ms)->count++;
    t->rows[t->count++] = *row;
    if (t->count > t->max) fold_row(t);
}

static int by_hash(const void *a, const void *b)
{
    return hash_compare(a, b);
}

enum core_err tombstones_add_undated(struct tombstones *t, struct slice ids)
{
    const size_t count = ids.size / sizeof *t->undated;
    check(!t->undated);
    if (!count) return CORE_ERR_OK;
    t->undated = malloc(count * sizeof *t->undated);
    if (!t->undated) return CORE_ERR_NO_MEMORY;
    memcpy(t->undated, ids.data, count * sizeof *t->undated);
    qsort(t->undated, count, sizeof *t->undated, by_hash);
    t->undated_count = (uint32_t)count;
    return CORE_ERR_OK;
}

// ---- queries ----

bool tombstones_has(const struct tombstones *t, const struct core_hash *run)
{
    for (uint32_t i = 0; i < t->count; i++)
        if (!memcmp(t->rows[i].run.bytes, run->bytes, CORE_HASH_SIZE)) return true;
    return t->undated && bsearch(run, t->undated, t->undated_count, sizeof *t->undated, by_hash);
}

static uint64_t watermark_ms(const struct tombstones *t, const struct job_origin *origin)
{
    const struct tombstone_series *s = find_series(t, origin);
    return s ? s->mark.created_ms : t->floor_ms;
}

bool tombstones_cover(const struct tombstones *t, const struct job_origin *origin)
{
    const uint64_t mark_ms = watermark_ms(t, origin);
    return origin->created_ms < mark_ms || mark_ms == UINT64_MAX;
}

uint64_t tombstones_after(const struct tombstones *t, const struct job_origin *series)
{
    uint64_t ms = watermark_ms(t, series);
    for (uint32_t i = 0; i < t->count; i++)
        if (same_series(&t->rows[i].origin, series)) raise_to(&ms, just_after(t->rows[i].origin.created_ms));
    return ms;
}

// ---- bytes ----

void tombstone_write(struct writer *w, const struct tombstone *row)
{
    write_hash(w, &row->run);
    write_id(w, &row->origin.maker);
    write_u16(w, row->origin.kind);
    write_u64(w, row->origin.created_ms);
    write_u8(w, 0);  // reserved
}

// The floor comes last: a series that is read after it would begin there.
void tombstones_write(const struct tombstones *t, struct writer *w)
{
    for (uint32_t i = 0; i < t->series_count; i++) tombstone_write(w, &(struct tombstone){.origin = t->series[i].mark});
    for (uint32_t i = 0; i < t->count; i++) tombstone_write(w, &t->rows[i]);
    tombstone_write(w, &(struct tombstone){.origin.created_ms = t->floor_ms});
}

size_t tombstones_size(const struct tombstones *t)
{
    return ((size_t)t->series_count + t->count + 1) * TOMBSTONE_SIZE;
}

enum core_err tombstones_read(struct tombstones *t, struct slice rows, uint64_t unix_ms)
{
    if (rows.size % TOMBSTONE_SIZE) return CORE_ERR_MALFORMED;
    for (struct reader r = reader_over(rows.data, rows.size); r.at < r.size;) {
        struct tombstone row = {.run = read_hash(&r)};
        row.origin.maker = read_id(&r);
        row.origin.kind = read_u16(&r);
        row.origin.created_ms = read_u64(&r);
        (void)read_u8(&r);  // reserved; releases before 2.0 may have set it
        if (!hash_is_zero(&row.run))
            tombstones_add(t, &row, unix_ms);
        else if (id_is_zero(&row.origin.maker))
            raise_to(&t->floor_ms, row.origin.created_ms);
        else
            raise_to(&make_series(t, &row.origin, unix_ms)->mark.created_ms, row.origin.created_ms);
    }
    return CORE_ERR_OK;
}
