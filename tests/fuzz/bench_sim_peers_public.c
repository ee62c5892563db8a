// A short public run in the simulator, whose lying stewards and false keys also send what the input makes of their
// messages. So stewards and guests meet false bytes in each state of a run, and the simulator's invariants must hold.
// The input is a seed, and a list of lies, each after so many messages. A run is slow, so random lies follow those.
#include <stdio.h>

#include "bench/sim/peers/crowd_world.h"
#include "fuzz/false_messages.h"

static struct reader in;
static uint32_t until_next;

static const void *falsify(struct message *m)
{
    // Most messages are the chain's, which has fuzzers of its own.
    const bool is_public = m->type >= MESSAGE_STEWARD_NOTE && m->type <= MESSAGE_GUEST_OPEN;
    if (in.at == in.size || !(is_public || m->type == MESSAGE_RUN_PROPOSAL) || until_next--) return NULL;
    const void *memory = mesh_lie(&in, m);
    until_next = read_u8(&in) % 8;
    return memory;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct crowd_scenario calm = {.name = "fuzz"};
    struct crowd_report report;
    check(!sign_start());
    static uint8_t lies[1 << 15];
    const struct core_hash hash = hash_bytes(data, size);
    in = reader_over(hash.bytes, sizeof hash.bytes);
    struct rng rng = rng_from(read_u64(&in), 0);
    for (size_t i = 0; i < sizeof lies; i++) lies[i] = i < size ? data[i] : (uint8_t)rng_u32(&rng);
    in = reader_over(lies, sizeof lies);
    const uint64_t seed = read_u8(&in) % 4;  // few, so that the signatures are remembered
    until_next = read_u8(&in);
    const struct crowd_options options = {&calm,       seed,        .liars = 2,  .guests = 3,
                                          .cheats = 2, .rounds = 2, .copies = 1, .falsify = falsify};
    crowd_run(&options, &report);
    if (report.failed) fprintf(stderr, "%s\n", report.what);
    check(!report.failed);
    return 0;
}
