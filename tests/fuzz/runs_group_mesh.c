// A group among members that lie (job_mesh.h): beginnings, partial sums that name their size, a gather's pieces on
// their way through a site, compared results and mask keys. The first byte chooses the operation. Blobs have no bytes
// here: reduce_exact.c has those.
#include "fuzz/job_mesh.h"
#include "runs/group/group_job.h"

enum { ELEMENTS = 4096, MAGNITUDES = 8 };

static const struct group_call calls[] = {
    {GROUP_REDUCE, EXCHANGE_F32, EXCHANGE_SUM, 0, .programs = 1, .count = ELEMENTS},
    {GROUP_REDUCE, EXCHANGE_F32, EXCHANGE_MEAN, GROUP_CHECKED, .programs = 1, .count = ELEMENTS},
    {GROUP_REDUCE, EXCHANGE_I64, EXCHANGE_SUM, GROUP_PRIVATE, .programs = 1, .count = ELEMENTS},
    {GROUP_GATHER, .programs = 1, .bytes = GROUP_PIECE + 1}};
static const struct group_call *call;
static bool called[MEMBERS], given[MEMBERS];

static void driver_work(struct member *m, uint32_t kind, struct slice payload)
{
    const struct group_work *work = (const void *)payload.data;
    const uint32_t bits = call->type == EXCHANGE_I64 ? 64 : 32;
    struct group_told told = {.bytes = MAGNITUDES, .bits_one = bits, .bits_all = bits, .hash = {{1}}};
    switch (kind) {
    case GROUP_WORK_PROGRAMS:
        told = (struct group_told){.what = GROUP_TOLD_PROGRAMS, .program_count = 1, .mask_key = m->key.id};
        told.programs[0] = (struct group_program){1000 * (1 + mesh_index(m)), GROUP_ANY_RANK};
        mesh_reply(m, &told);
        return;
    case GROUP_WORK_ADD:
        told.what = GROUP_TOLD_ADDED;
        told.key = ((const struct group_add *)(const void *)payload.data)->sum.key;
        told.round = told.key.round;
        mesh_reply(m, &told);
        return;
    case GROUP_WORK_MEASURE: told.what = GROUP_TOLD_MEASURED; break;
    case GROUP_WORK_JOIN: told.what = GROUP_TOLD_JOINED; break;
    case GROUP_WORK_ENCODE: told.what = GROUP_TOLD_ENCODED; break;
    case GROUP_WORK_DECODE: told.what = GROUP_TOLD_DECODED, told.bytes = (uint64_t)ELEMENTS * bits / 8; break;
    case GROUP_WORK_CHECK: told.what = GROUP_TOLD_CHECKED; break;
    case GROUP_WORK_GIVE: given[mesh_index(m)] = !work->error; return;
    default: return;
    }
    told.round = work->round;
    mesh_reply(m, &told);
}

static bool driver_look(struct member *m)
{
    struct group_look look;
    group_look(m->job, &look);
    if (look.member && look.calls && !called[mesh_index(m)]) {
        called[mesh_index(m)] = true;
        mesh_reply(m, &(struct group_told){.what = GROUP_TOLD_CALLED, .call = *call, .serial = 1});
    }
    return given[mesh_index(m)];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    struct group_spec spec = {.name = {(const uint8_t *)"g", 1}, .ranks = MEMBERS, .decider_count = 1};
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    mesh_prepare();
    call = &calls[read_u8(&in) % (sizeof calls / sizeof *calls)];
    memset(called, 0, sizeof called);
    memset(given, 0, sizeof given);
    spec.deciders[0] = mesh.members[0].key.id;
    group_spec_encode(&w, &spec, &mesh.members[0].key, &run);
    const bool ended = mesh_run(&group_kind, &run, (struct slice){bytes, w.size}, &in);
    check(ended || size > 2);  // without faults the fuzzer must reach the end
    return 0;
}
