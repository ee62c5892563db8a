#include "llm/node/train/speedup_json.h"

#include "core/json_values.h"
#include "runs/train/program/program_fields.h"
#include "runs/train/speedup.h"
#include "node/control/names.h"

enum { MEASURED_LEAST = 2, MEASURED_MOST = 4, SPEEDS_MOST = 16 };  // rounds

// Peers of one host slow each other, so each would be faster alone than it is now.
static bool share_a_host(const struct run_member *members, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (hash_equal(&members[i].host, &members[k].host)) return true;
    return false;
}

static json_t *bits_per_s_json(uint64_t rate)
{
    return rate ? json_integer((json_int_t)(8000 * rate)) : json_null();
}

json_t *speedup_plan_json(const struct run_spec *spec, double step_s)
{
    uint64_t slowest = 0;  // as earlier runs have measured it
    if (!spec->steps_most || spec->member_count < 2) return json_null();
    for (uint32_t i = 0; i < spec->member_count; i++) {
        const uint64_t rate = (uint64_t)spec->members[i].weight * RUN_LINE_UNIT;
        if (rate && (!slowest || rate < slowest)) slowest = rate;
    }
    return json_pack("{s:f, s:o, s:o, s:b}", "times", speedup_planned(spec, step_s, slowest), "bits_per_s",
                     bits_per_s_json(slowest), "alone_below_bits_per_s",
                     bits_per_s_json(speedup_break_even(spec, step_s)), "shared_host",
                     share_a_host(spec->members, spec->member_count));
}

struct member_speeds speedup_recent_speeds(const struct peer *peer, const struct local_run *run, uint64_t last)
{
    struct member_speeds speeds = {0};
    for (uint64_t round = last > SPEEDS_MOST ? last - SPEEDS_MOST : 0; round < last; round++) {
        struct manifest opened, closed;
        struct slice value, certificate;
        struct cut cut;
        uint64_t height, unused;
        const bool is_known = peer_run_manifest(peer, &run->id, round, &opened, &unused) &&
                              peer_run_manifest(peer, &run->id, round + 1, &closed, &height) &&
                              peer_run_decision(peer, &run->id, height, &value, &certificate);
        if (is_known && !cut_decode(value, &cut)) speedup_add_cut(&speeds, &run->spec, &opened, &cut);
    }
    return speeds;
}

json_t *speedup_json(const struct runs *runs, const struct local_run *run, uint64_t round)
{
    const struct peer *peer = runs->protocol->peer;
    const struct run_spec *spec = &run->spec;
    struct manifest from, opened, to;
    uint64_t unused;
    if (!round || !peer_run_manifest(peer, &run->id, round, &to, &unused)) return json_null();
    const bool is_last = round >= manifest_rounds(&to, spec);
    if (!is_last && round < SPEEDUP_FIRST_ROUND + MEASURED_LEAST) return json_null();
    uint64_t first = round > SPEEDUP_FIRST_ROUND + MEASURED_MOST ? round - MEASURED_MOST : SPEEDUP_FIRST_ROUND;
    if (is_last) first = 0;
    const bool is_known = peer_run_manifest(peer, &run->id, first, &from, &unused) &&
                          peer_run_manifest(peer, &run->id, round - 1, &opened, &unused);
    if (!is_known || opened.member_count < 2) return json_null();
    const bool has_solo_steps = run_is_program(spec) && from.first_step < program_solo_steps(spec);
    const struct member_speeds speeds = speedup_recent_speeds(peer, run, round);
    const struct speedup s = speedup_measured(&speeds, &from, &to);
    if (s.times <= 0 || (has_solo_steps && !is_last)) return json_null();
    char name[64];
    return json_pack("{s:f, s:s, s:b}", "times", s.times, "fastest", member_name(peer, &s.fastest, name), "shared_host",
                     share_a_host(opened.members, opened.member_count));
}
