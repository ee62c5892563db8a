#include "runs/group/group.h"

#include <string.h>

#include "gossip/level.h"

enum { FIELD_NAME = 1, FIELD_RANKS, FIELD_LEAST, FIELD_TIMEOUT, FIELD_DECIDERS, FIELD_HOSTS };

static void put_number(struct writer *w, uint16_t tag, uint64_t number)
{
    if (number) description_put_number(w, tag, number);
}

void group_spec_encode(struct writer *w, const struct group_spec *spec, const struct core_key *creator,
                       struct core_hash *run)
{
    const struct description d = {
        .level = LEVEL_NOW, .kind = GROUP_KIND, .creator = creator->id, .created_ms = spec->created_ms};
    description_begin(w, &d);
    description_put(w, FIELD_NAME, spec->name);
    put_number(w, FIELD_RANKS, spec->ranks);
    put_number(w, FIELD_LEAST, spec->least);
    put_number(w, FIELD_TIMEOUT, spec->timeout_ms);
    description_put(w, FIELD_DECIDERS, (struct slice){spec->deciders[0].bytes, spec->decider_count * CORE_ID_SIZE});
    if (spec->hosts.size) description_put(w, FIELD_HOSTS, spec->hosts);
    description_end(w, creator, run);
}

// False: this program doesn't know the field.
static bool take_field(struct group_spec *spec, struct description *d, uint16_t tag, struct slice value)
{
    if (tag == FIELD_NAME) {
        spec->name = value;
        return true;
    }
    if (tag == FIELD_HOSTS) {
        spec->hosts = value;
        return value.size && value.size % CORE_ID_SIZE == 0;
    }
    if (tag == FIELD_DECIDERS) {
        if (value.size > sizeof spec->deciders || value.size % CORE_ID_SIZE) return false;
        spec->decider_count = (uint32_t)(value.size / CORE_ID_SIZE);
        if (value.size) memcpy(spec->deciders, value.data, value.size);
        return true;
    }
    const uint64_t number = description_number(d, value);
    const uint32_t small = number > UINT32_MAX ? UINT32_MAX : (uint32_t)number;
    if (tag == FIELD_RANKS)
        spec->ranks = small;
    else if (tag == FIELD_LEAST)
        spec->least = small;
    else if (tag == FIELD_TIMEOUT)
        spec->timeout_ms = small;
    else
        return false;
    return true;
}

// Names are printed: no control characters.
static bool is_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < ' ' || name.data[i] == 0x7f) return false;
    return name.size > 0 && name.size <= GROUP_NAME_MAX;
}

static bool are_distinct(const struct group_spec *spec)
{
    for (uint32_t i = 0; i < spec->decider_count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (id_equal(&spec->deciders[i], &spec->deciders[k])) return false;
    return true;
}

bool group_spec_admits(const struct group_spec *spec, const struct core_id *member)
{
    for (size_t at = 0; at < spec->hosts.size; at += CORE_ID_SIZE)
        if (memcmp(spec->hosts.data + at, member->bytes, CORE_ID_SIZE) == 0) return true;
    return !spec->hosts.size;
}

static bool admits_its_founders(const struct group_spec *spec)
{
    for (uint32_t i = 0; i < spec->decider_count; i++)
        if (!group_spec_admits(spec, &spec->deciders[i])) return false;
    return group_spec_admits(spec, &spec->creator);
}

enum core_err group_spec_decode(struct slice bytes, struct group_spec *spec, struct core_hash *run)
{
    struct description d;
    uint16_t tag;
    struct slice value;
    *spec = (struct group_spec){0};
    enum core_err err = description_read(bytes, &d, run);
    if (err) return err;
    if (d.kind != GROUP_KIND) return CORE_ERR_UNKNOWN_VERSION;
    spec->creator = d.creator;
    spec->created_ms = d.created_ms;
    while (description_field(&d, &tag, &value))
        if (tag < DESCRIPTION_SHOWN && !take_field(spec, &d, tag, value)) return CORE_ERR_UNKNOWN_VERSION;
    const bool sound = !d.fields.failed && is_name(spec->name) && spec->ranks <= GROUP_RANKS_MAX &&
                       spec->least <= GROUP_RANKS_MAX && (!spec->ranks || spec->least <= spec->ranks) &&
                       spec->timeout_ms <= GROUP_TIMEOUT_MAX && spec->decider_count > 0 && are_distinct(spec);
    return sound && admits_its_founders(spec) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

bool group_spec_waits(const struct group_spec *spec, uint32_t called)
{
    if (!spec->timeout_ms) return true;
    return !spec->ranks && called < spec->least;
}

bool group_spec_older(const struct group_spec *a, const struct core_hash *run_a, const struct group_spec *b,
                      const struct core_hash *run_b)
{
    if (a->created_ms != b->created_ms) return a->created_ms < b->created_ms;
    return memcmp(run_a->bytes, run_b->bytes, CORE_HASH_SIZE) < 0;
}
