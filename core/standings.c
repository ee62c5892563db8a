#include "core/standings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/text.h"

static struct standing_row *find_row(const struct standings *s, const struct core_id *member, const char *device)
{
    for (uint32_t i = 0; s && i < s->count; i++) {
        struct standing_row *row = &s->rows[i];
        if (id_equal(&row->member, member) && strncmp(row->device, device, sizeof row->device - 1) == 0) return row;
    }
    return NULL;
}

static bool is_replaced_before(const struct standing_row *a, const struct standing_row *b)
{
    if (!a->wrong_ms != !b->wrong_ms) return !a->wrong_ms;
    return a->changed_ms < b->changed_ms;
}

// NULL: no memory.
static struct standing_row *take_place(struct standings *s)
{
    if (s->count == STANDINGS_MAX) {
        struct standing_row *replaced = s->rows;
        for (uint32_t i = 1; i < s->count; i++)
            if (is_replaced_before(&s->rows[i], replaced)) replaced = &s->rows[i];
        return replaced;
    }
    if (s->count == s->room) {
        const uint32_t room = s->room ? 2 * s->room : 8;
        struct standing_row *grown = realloc(s->rows, room * sizeof *grown);
        if (!grown) return NULL;
        s->rows = grown;
        s->room = room;
    }
    return &s->rows[s->count++];
}

// NULL: no memory.
static struct standing_row *change_row(struct standings *s, const struct core_id *member, const char *device,
                                       uint64_t unix_ms)
{
    struct standing_row *row = find_row(s, member, device);
    if (!row) {
        row = take_place(s);
        if (!row) return NULL;
        *row = (struct standing_row){.member = *member};
        snprintf(row->device, sizeof row->device, "%s", device);
        text_mend(row->device);
    }
    row->changed_ms = unix_ms;
    s->changed = true;
    return row;
}

struct standing standings_of(const struct standings *s, const struct core_id *member, const char *device)
{
    const struct standing_row *row = find_row(s, member, device);
    return row ? (struct standing){row->confirmed, row->wrong_ms != 0} : (struct standing){0};
}

void standings_confirm(struct standings *s, const struct core_id *member, const char *device, uint32_t audits,
                       uint64_t unix_ms)
{
    struct standing_row *row = audits ? change_row(s, member, device, unix_ms) : NULL;
    if (row) row->confirmed = audits > UINT32_MAX - row->confirmed ? UINT32_MAX : row->confirmed + audits;
}

void standings_blame(struct standings *s, const struct core_id *member, const char *device,
                     const struct core_hash *work, const struct core_id *maker, uint64_t unix_ms)
{
    struct standing_row *row = find_row(s, member, device);
    check(unix_ms > 0);
    if (row && row->wrong_ms && hash_equal(&row->work, work)) return;
    row = change_row(s, member, device, unix_ms);
    if (!row) return;
    row->confirmed = 0;
    row->wrong_ms = unix_ms;
    row->work = *work;
    row->maker = *maker;
}

void standings_write(struct writer *w, const struct standings *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        const struct standing_row *row = &s->rows[i];
        write_id(w, &row->member);
        write_bytes(w, row->device, sizeof row->device);
        write_u32(w, row->confirmed);
        write_u64(w, row->changed_ms);
        write_u64(w, row->wrong_ms);
        write_hash(w, &row->work);
        write_id(w, &row->maker);
    }
}

void standings_read(struct standings *s, struct slice bytes)
{
    struct reader in = reader_over(bytes.data, bytes.size);
    while (s->count < STANDINGS_MAX) {
        struct standing_row row = {.member = read_id(&in)};
        read_bytes(&in, row.device, sizeof row.device);
        row.confirmed = read_u32(&in);
        row.changed_ms = read_u64(&in);
        row.wrong_ms = read_u64(&in);
        row.work = read_hash(&in);
        row.maker = read_id(&in);
        if (in.failed || row.device[sizeof row.device - 1] || !text_is_plain(row.device, strlen(row.device))) return;
        struct standing_row *place = take_place(s);
        if (!place) return;
        *place = row;
    }
}

void standings_close(struct standings *s)
{
    free(s->rows);
    *s = (struct standings){0};
}
