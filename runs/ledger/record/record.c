#include "runs/ledger/record/record.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

static int by_hash(const void *a, const void *b)
{
    return hash_compare(a, b);
}

static int by_id(const void *a, const void *b)
{
    return id_compare(&((const struct record_member *)a)->id, &((const struct record_member *)b)->id);
}

bool record_has(const struct record *r, const struct core_hash *object)
{
    return r->object_count && bsearch(object, r->objects, r->object_count, sizeof *r->objects, by_hash);
}

bool record_name(const struct record *r, const struct core_id *id, char out[CHARTER_NAME_MAX + 1])
{
    struct certificate c;
    for (uint32_t i = 0; i < r->member_count; i++) {
        if (!id_equal(&r->members[i].id, id) || certificate_decode(r->members[i].certificate, &c)) continue;
        memcpy(out, c.name, CHARTER_NAME_MAX + 1);
        return true;
    }
    return false;
}

void record_sort(struct record *r)
{
    if (r->member_count) qsort(r->members, r->member_count, sizeof *r->members, by_id);
    if (r->object_count) qsort(r->objects, r->object_count, sizeof *r->objects, by_hash);
}

struct core_hash record_job(const struct record *r)
{
    check(r->count && r->values[0].size > CORE_SIG_SIZE);
    return hash_bytes(r->values[0].data, r->values[0].size - CORE_SIG_SIZE);
}

void record_log_name(const struct core_hash *job, char out[RECORD_LOG_NAME])
{
    memcpy(out, "mycel/", 6);
    hex_encode(out + 6, job->bytes, sizeof job->bytes);
}
