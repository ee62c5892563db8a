// A short public run in the simulator, whose lying stewards and false keys also send what the input makes of their
// messages. So stewards and guests meet false bytes in each state of a run, and the simulator's invariants must hold.
// The input is a seed, and a list of lies, each after so many messages.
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
    until_next = read_u8(&in);
    return memory;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct crowd_scenario calm = {.name = "fuzz"};
    struct crowd_report report;
    check(!sign_start());
    in = reader_over(data, size);
    const uint64_t seed = read_u8(&in) % 4;  // few, so that the signatures are remembered
    until_next = read_u8(&in);
    const struct crowd_options options = {&calm,       seed,        .liars = 2,  .guests = 3,
                                          .cheats = 2, .rounds = 2, .copies = 1, .falsify = falsify};
    crowd_run(&options, &report);
    if (report.failed) fprintf(stderr, "%s\n", report.what);
    check(!report.failed);
    return 0;
}
