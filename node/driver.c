#include "node/driver.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum core_err drivers_open(struct drivers *d, const struct driver *const *rows, struct work_parts *parts)
{
    *d = (struct drivers){.rows = rows};
    for (; rows[d->count]; d->count++) {
        const struct driver *row = rows[d->count];
        check(d->count < DRIVERS_MAX);
        if (!(d->own[d->count] = calloc(1, row->size))) return CORE_ERR_NO_MEMORY;
        if (row->kind) d->kinds[d->kind_count++] = row->kind;
        if (row->runs) d->runs = row->runs;
        if (row->runs) d->own_runs = d->own[d->count];
        row->open(d->own[d->count], parts);
    }
    return CORE_ERR_OK;
}

void drivers_close(struct drivers *d)
{
    for (uint32_t i = d->count; i-- > 0;)
        if (d->rows[i]->close) d->rows[i]->close(d->own[i]);
}

void drivers_free(struct drivers *d)
{
    while (d->count) free(d->own[--d->count]);
}

bool drivers_accept(const struct drivers *d, const struct job_kind *kind, const void *spec)
{
    DRIVERS_EACH(d, accepts, if (row->kind == kind) return row->accepts(own, spec));
    return !kind->valid || kind->valid(spec);
}

bool drivers_end(const struct drivers *d, const struct core_hash *run)
{
    DRIVERS_EACH(d, ends, if (row->ends(own, run)) return true);
    return false;
}

struct slice drivers_mirrors(const struct drivers *d)
{
    DRIVERS_EACH(d, mirrors, return row->mirrors(own));
    return (struct slice){0};
}

void drivers_going(const struct drivers *d)
{
    DRIVERS_EACH(d, going, row->going(own));
}

bool drivers_find_inner(const struct drivers *d, const char *digits, struct core_hash *id)
{
    DRIVERS_EACH(d, find_inner, if (row->find_inner(own, digits, id)) return true);
    return false;
}

void drivers_cancel_inner(const struct drivers *d, const struct core_hash *id)
{
    DRIVERS_EACH(d, cancel_inner, row->cancel_inner(own, id));
}

enum core_err drivers_propose(const struct drivers *d, const struct driver_proposal *p, struct core_hash *id)
{
    DRIVERS_EACH(d, propose, return row->propose(own, p, id));
    return CORE_ERR_UNSUPPORTED;
}

void drivers_work(const struct drivers *d, uint32_t what, struct slice payload)
{
    uint32_t found = d->count;
    for (uint32_t i = 0; i < d->count; i++) {
        const struct driver *row = d->rows[i];
        if (row->work && row->work_from <= what && (found == d->count || row->work_from > d->rows[found]->work_from))
            found = i;
    }
    check(found < d->count);
    d->rows[found]->work(d->own[found], what, payload);
}

uint32_t drivers_reader(const struct drivers *d, enum message_type type)
{
    for (uint32_t i = 0; i < d->count; i++)
        for (const enum message_type *t = d->rows[i]->messages; t && *t; t++)
            if (*t == type) return i;
    return d->count;
}

bool drivers_verb(const struct drivers *d, struct session *s, const char *verb)
{
    for (uint32_t i = 0; i < d->count; i++) {
        for (const struct driver_verb *v = d->rows[i]->verbs; v && v->name; v++) {
            if (strcmp(v->name, verb)) continue;
            v->handle(d->own[i], s);
            return true;
        }
    }
    return false;
}

uint64_t drivers_next_ms(const struct drivers *d)
{
    uint64_t next_ms = UINT64_MAX;
    DRIVERS_EACH(d, next_ms, if (row->next_ms(own) < next_ms) next_ms = row->next_ms(own));
    return next_ms;
}

bool drivers_news(const struct drivers *d)
{
    DRIVERS_EACH(d, news, if (row->news(own)) return true);
    return false;
}
