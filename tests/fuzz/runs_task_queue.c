// A job queue among members that lie (job_mesh.h): entries in both forms, all orders, and workers' fits, as statements
// and within decided values. The first byte chooses the queue, or that only an entry is read, which is far faster.
#include "fuzz/job_mesh.h"
#include "queue_1_3.h"
#include "runs/task/queue_parts.h"

enum { JOBS = 4 };

static struct task_spec queue, job;
static struct core_hash ids[JOBS];
static uint32_t steps;

// As peer_say.
static struct core_hash say(struct member *m, enum task_queue_order what, struct slice body)
{
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement order = {.run = m->job->run, .place = 1, .what = (uint16_t)what, .body = body};
    statement_encode(&w, &order, &m->key);
    check(!w.overflowed && !statement_read((struct slice){bytes, w.size}, &order));
    job_statement_heard(m->job, &order, mesh.now_ms, &mesh.out);
    mesh_collect(m);
    return hash_bytes(bytes, w.size);
}

static void check_entries(struct member *m, const struct task_work *work)
{
    struct task_fit fits[TASK_CHECKS_MOST];
    uint32_t count = 0;
    for (uint32_t p = work->part; p < work->part + work->count && count < TASK_CHECKS_MOST; p++)
        if (task_entry_is_checked(m->job, p)) fits[count++] = (struct task_fit){p, (p + mesh_index(m)) % 3, "lacks it"};
    mesh_reply(m, &(struct task_reply){.what = TASK_CHECKED, .fits = fits, .count = count});
}

static void driver_work(struct member *m, uint32_t kind, struct slice payload)
{
    const struct task_work *work = (const void *)payload.data;
    if (kind == TASK_WORK_LEND) mesh_reply(m, &(struct task_reply){.what = TASK_LENDS, .slots = 4, .ahead = 2});
    if (kind == TASK_WORK_CHECK) check_entries(m, work);
    if (kind == TASK_WORK_STOP) mesh_reply(m, &(struct task_reply){.what = TASK_STOPPED, .part = work->part});
    if (kind != TASK_WORK_PART) return;
    mesh_reply(m, &(struct task_reply){.what = TASK_BEGAN, .part = work->part});
    if (work->part)
        mesh_reply(m, &(struct task_reply){.what = TASK_ENDED, .part = work->part, .outcome = TASK_PART_DONE});
}

static struct slice entry_bytes(uint32_t number, uint8_t bytes[STATEMENT_BODY])
{
    static const uint8_t values[40];
    struct writer w = writer_over(bytes, STATEMENT_BODY);
    struct task_spec entry = job;
    entry.created_ms = 1 + number;
    entry.priority = number % 2;
    if (number == JOBS - 1) entry.tail.after = (struct slice){ids[1].bytes, CORE_HASH_SIZE};
    write_entry_for(&w, &queue, &entry, &(struct task_entry_extras){number, {values, sizeof values}});
    return (struct slice){bytes, w.size};
}

static struct slice cancel_bytes(uint8_t bytes[STATEMENT_BODY])
{
    struct task_cancel_set set = {0};
    struct writer w = writer_over(bytes, STATEMENT_BODY);
    check(task_cancel_set_add(&set, 0, &ids[0]) && task_cancel_set_add(&set, TASK_ENTRY_PENDING, &ids[2]));
    task_cancel_set_write(&w, &set);
    return (struct slice){bytes, w.size};
}

static struct reader *lies;

// The maker's own orders may be false, too: a few bytes of the input spoil each.
static struct core_hash order(struct member *m, enum task_queue_order what, struct slice body)
{
    if (!lies || read_u8(lies) % 4 != 1) return say(m, what, body);
    const struct slice spoilt = mesh_spoilt(lies, body, STATEMENT_BODY);
    const struct core_hash id = say(m, what, spoilt);
    free((void *)(uintptr_t)spoilt.data);
    return id;
}

static void give_orders(struct member *maker)
{
    uint8_t bytes[STATEMENT_BODY] = {0};
    const uint32_t step = steps++;
    if (step < JOBS) ids[step] = order(maker, TASK_ORDER_ADD, entry_bytes(step, bytes));
    memcpy(bytes, ids[step % JOBS].bytes, CORE_HASH_SIZE);
    if (step == 4 * JOBS) (void)order(maker, TASK_ORDER_CRASH, (struct slice){bytes, CORE_HASH_SIZE + 4});
    if (step == 5 * JOBS - 1) (void)order(maker, TASK_ORDER_RELEASE, (struct slice){bytes, CORE_HASH_SIZE});
    if (step == 6 * JOBS + 1) (void)order(maker, TASK_ORDER_TAKE, (struct slice){bytes, CORE_HASH_SIZE});
    if (step == 7 * JOBS) (void)order(maker, TASK_ORDER_CANCEL_MANY, cancel_bytes(bytes));
    if (step == 8 * JOBS) (void)order(maker, TASK_ORDER_CANCEL, (struct slice){bytes, CORE_HASH_SIZE});
}

// True: the first job, which never ends by itself, is cancelled, and the last one has its result.
static bool driver_look(struct member *m)
{
    struct task_worker_status worker;
    struct task_entry entry;
    uint32_t settled = 0;
    if (m == mesh.members) give_orders(m);
    for (uint32_t i = 0; task_entry_at(m->job, i, &entry); i++) {
        check(task_queue_admits(&entry.spec) && task_entry_find(m->job, &entry.id) == i);
        settled += entry.has_ended || entry.status.complete;
        (void)task_entry_find_repeat(m->job, entry.spec.program, entry.extras.repeat_key, i + 1);
        for (uint32_t k = 0; task_worker_at(m->job, k, &worker); k++) {
            const char *why = task_entry_refusal(m->job, i, k);
            check(!why || strlen(why) < TASK_WHY_SIZE);
        }
    }
    return settled == JOBS;
}

// An entry that can be read is written as bytes that mean the same.
static void read_entry(struct reader *in)
{
    uint8_t bytes[STATEMENT_BODY];
    struct task_spec spec, again;
    struct task_entry_extras extras;
    const struct slice spoilt = mesh_spoilt(in, entry_bytes(JOBS - 1, bytes), STATEMENT_BODY);
    struct writer w = writer_over(bytes, sizeof bytes);
    if (task_entry_read(&queue, spoilt, &spec, &extras)) write_entry_for(&w, &queue, &spec, &extras);
    if (w.size && !w.overflowed) {
        check(task_entry_read(&queue, (struct slice){bytes, w.size}, &again, &extras));
        check(again.seconds == spec.seconds && again.cpus == spec.cpus && task_tail_equal(&again.tail, &spec.tail));
    }
    free((void *)(uintptr_t)spoilt.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char folders[] = "r/data\0w/out", names[] = "A\0B", workdir[] = "/data/x", program[] = "sh\0job";
    static const struct core_hash hash = {{1}};
    struct reader in = reader_over(data, size);
    const uint8_t form = read_u8(&in);
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    mesh_prepare();
    steps = 0;
    lies = form & 4 ? &in : NULL;
    job = (struct task_spec){.parts = 1,
                             .replicas = 1,
                             .seconds = 10,
                             .retries = form & 32 ? TASK_CRASHES_LEAST : 1,
                             .program = {(const uint8_t *)program, sizeof program},
                             .tail.reach = {.folders = {(const uint8_t *)folders, form & 2 ? sizeof folders : 7},
                                            .variables = {(const uint8_t *)names, sizeof names},
                                            .values_hash = {hash.bytes, CORE_HASH_SIZE},
                                            .workdir = {(const uint8_t *)workdir, sizeof workdir}}};
    queue = form & 1 ? queue_spec_1_3(&job) : task_queue_spec();
    if (form & 16) {
        read_entry(&in);
        return 0;
    }
    queue.tail.crash_retries = queue.tail.mixed && form & 32;
    queue.parts = 2 * JOBS;
    queue.members[queue.member_count++] = mesh.members[form >> 3 & 1].key.id;
    task_spec_encode(&w, &queue, &mesh.members[0].key, &run);
    const bool ended = mesh_run(&task_kind, &run, (struct slice){bytes, w.size}, &in);
    check(ended || size > 0);  // without faults the fuzzer must reach the end
    return 0;
}
