// A reduced task, or a kernel's, among members that lie (job_mesh.h): its description, reports, claims, leases, draws,
// decided values with their steps, and aggregates that travel whole or in pieces. The first byte chooses the task.
#include "fuzz/job_mesh.h"
#include "gossip/reduce/aggregate_text.h"
#include "runs/task/reduction.h"

enum { PARTS = 6, NUMBERS_MOST = 512 };

static struct task_spec spec;
static uint32_t numbers;  // in a part's value
static bool taken, is_second_wrong;

static struct slice value_of(uint32_t part)
{
    static uint8_t bytes[2 * AGGREGATE_HEAD_MAX + NUMBERS_MOST * EXACT_SINGLE_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    aggregate_write_head(&w, 1, 1);
    aggregate_write_field(
        &w, &(struct aggregate_field){
                .form = AGGREGATE_LIST, .op = AGGREGATE_SUM, .length = numbers, .parts = 1, .first = part});
    for (uint32_t i = 0; i < numbers; i++) {
        const struct exact x = exact_of_double(0.1 * (part % task_spec_distinct(&spec) + i + 1));
        exact_write(&w, &x);
    }
    return (struct slice){bytes, w.size};
}

static void run_parts(struct member *m, const struct task_work *work)
{
    const uint32_t count = work->count ? work->count : 1;
    mesh_reply(m, &(struct task_reply){
                      .what = TASK_RAN, .part = work->part, .slot = work->slot, .count = count, .took_us = 1000});
    for (uint32_t part = work->part; part < work->part + count; part++) {
        struct task_reply reply = {.what = TASK_ENDED, .part = part, .outcome = TASK_PART_DONE, .took_us = 1000};
        reply.value = value_of(part % task_spec_distinct(&spec) + (is_second_wrong && m == &mesh.members[1]));
        reply.size = aggregate_shape(&(struct aggregate_field){.form = AGGREGATE_LIST, .length = numbers});
        reply.object = hash_bytes(reply.value.data, reply.value.size);
        mesh_reply(m, &reply);
    }
}

static void driver_work(struct member *m, uint32_t kind, struct slice payload)
{
    const struct task_work *work = (const void *)payload.data;
    if (kind == TASK_WORK_LEND) mesh_reply(m, &(struct task_reply){.what = TASK_LENDS, .slots = 1, .usable = {{1}}});
    if (kind == TASK_WORK_PART) run_parts(m, work);
    if (kind == TASK_WORK_STOP)
        mesh_reply(m, &(struct task_reply){.what = TASK_STOPPED, .part = work->part, .slot = work->slot});
    if (kind == TASK_WORK_SAVE) mesh_reply(m, &(struct task_reply){.what = TASK_SAVED, .object = work->total});
    if (kind == TASK_WORK_LOAD) mesh_reply(m, &(struct task_reply){.what = TASK_LOADED, .object = work->total});
}

static void ignore_edge(void *context, const struct core_id *from, const struct core_id *to, uint32_t level)
{
    (void)context, (void)from, (void)to, (void)level;
}

// The task's maker shows the total, and ends the task.
static bool driver_look(struct member *m)
{
    struct task_status status;
    struct task_total total;
    struct aggregate_text text;
    task_status(m->job, &status);
    check(status.counted <= status.spec->parts);
    if (m == mesh.members && !taken && status.complete && task_total_of(m->job, &total) && total.here) {
        if (aggregate_text_make(total.bytes, &(struct aggregate_text_options){.limit = 100}, &text)) abort();
        free(text.text);
        task_tree_edges(m->job, ignore_edge, NULL);
        taken = true;
        mesh_reply(m, &(struct task_reply){.what = TASK_TAKEN});
    }
    return job_ended(m->job);
}

// Each input is a description, too.
static void read_description(struct reader in, struct slice good)
{
    struct task_spec other;
    struct core_hash run;
    struct core_id creator;
    uint64_t created_ms;
    const struct slice bytes = mesh_spoilt(&in, good, 2 * good.size);
    (void)description_origin(bytes, &creator, &created_ms);
    if (!task_spec_decode(bytes, &other, &run))
        check(task_spec_distinct(&other) && (other.reduce || !task_spec_is_kernel(&other)));
    free((void *)(uintptr_t)bytes.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    const uint8_t form = read_u8(&in);
    const char *program = form & 1 ? TASK_KERNEL_WORD : "cat";
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    mesh_prepare();
    numbers = form & 2 ? NUMBERS_MOST : 2;  // a total that travels apart from its decision
    taken = false;
    is_second_wrong = (form & 96) == 96;
    spec = (struct task_spec){.parts = PARTS,
                              .replicas = form & 4 ? 2 : 1,
                              .seconds = 10,
                              .retries = 1,
                              .reduce = AGGREGATE_SUM,
                              .program = {(const uint8_t *)program, strlen(program) + 1},
                              .member_count = 1};
    spec.tail.jobs = form & 16 ? 2 : 0;
    spec.tail.audits = form & 32 && spec.replicas == 1 ? 50 : 0;
    spec.tail.arbitrated = form >> 5 & 1;
    spec.members[0] = mesh.members[form >> 3 & 1].key.id;
    task_spec_encode(&w, &spec, &mesh.members[0].key, &run);
    read_description(in, (struct slice){bytes, w.size});
    const bool ended = mesh_run(&task_kind, &run, (struct slice){bytes, w.size}, &in);
    // Without faults the fuzzer must reach the end, unless leases take more deliveries than it makes.
    check(ended || size > 2 || spec.tail.jobs || is_second_wrong);
    return 0;
}
