#include "llm/node/train/missed_json.h"

#include "node/control/names.h"
#include "node/home/self.h"

json_t *missed_json(const struct runs *runs, const struct local_run *run, uint64_t round, uint64_t slots)
{
    const struct run_spec *spec = &run->spec;
    const struct peer *peer = runs->protocol->peer;
    // Only a seed makes all trainers take all steps where they could end early (train_plan.c).
    const bool seeded = spec->level >= RUN_SPEC_LEVEL_HURRIES && !spec->hurries;
    struct manifest opened;
    uint64_t cut_height;
    json_t *names = json_array();
    if (!seeded || !round || !peer_run_manifest(peer, &run->id, round - 1, &opened, &cut_height)) return names;
    for (uint32_t i = 0; i < spec->member_count; i++) {
        const struct core_id *id = &spec->members[i].id;
        const uint32_t at = run_members_find(opened.members, opened.member_count, id);
        if (at != UINT32_MAX && slots >> opened.members[at].slot & 1) continue;
        char name[64];
        const bool self = id_equal(id, &runs->self->key.id);
        json_array_append_new(names, json_string(self ? runs->self->own.name : member_name(peer, id, name)));
    }
    return names;
}
