// Leases: mutual exclusion for a task's parts (schedule.h), where a second attempt would do harm or --jobs limits their
// number. A worker chooses its parts as in any task, but starts one only when a decision has leased it to that worker.
// In a mixed queue only the entries with side effects need a lease.
//
//   request   id worker | u32 version | u64 stamp | u32 ms | u8 count, with large leases (tail.h) u16 | u32 parts
//
// A worker broadcasts a request with all parts that it has or wants (LEASE), and a voter copies it into a value. If the
// version is that of the worker's lease, the decision releases the parts that aren't listed, grants the listed ones
// that are free, extends the lease and raises its version. A counted result releases its part. A request with 0 ms and
// no parts comes from a voter, and revokes the lease.
//
// Invariants
//   1. A part has one lessee, at most `jobs` parts have one, and only the lessee's result counts. All peers derive that
//      from the decided values alone.
//   2. A worker lists a part until its program has ended. An earlier request without the part has an earlier version.
//   3. A worker stops its programs `ms` after it wrote the last request that was decided. A voter revokes the lease
//      only `ms` and a margin after it saw that decision, which is later. So the clocks' rates matter, not their times.
//      If the worker hangs, a watchdog stops its programs within that margin (node/sandbox/lease.h).
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    // A lease lasts an eighth of its oldest part's age: the more work a cut would cost, the longer a host may be away.
    LEASE_LEAST_MS = 30000,
    LEASE_MOST_MS = 600000,
    AGE_SHARE = 8,
    MARGIN_MS = 10000,                    // for killing the programs, and for clocks that drift
    PROPOSE_MS = 1000,                    // the voters see a decision at different times
    RESEND_MS = 1000,                     // first interval for repeating a request
    PARTS_MOST = 3 * TASK_SLOTS_MAX / 2,  // of a large lease: attempts, and results that don't count yet
    REQUEST_HEAD = CORE_ID_SIZE + 18,
    REQUEST_MOST = REQUEST_HEAD + 4 * PARTS_MOST,
};

_Static_assert((int)REQUEST_MOST <= (int)STATEMENT_BODY, "a request is one statement");

struct task_lease_request {
    struct core_id id;
    uint32_t version, ms, count;
    uint64_t stamp;  // the worker's clock, plus a number drawn at its start
    uint32_t parts[PARTS_MOST];
};

struct lease {
    struct core_id id;
    uint32_t version, ms, count;
    uint64_t decided_ms, until_ms;  // by this peer's clock
    uint32_t parts[PARTS_MOST];
};

struct task_leases {
    struct lease *list;
    uint32_t count;
    uint16_t *lessees;  // by part: 1 + the index of its lease; 0: none
    uint32_t leased;    // number of such parts
    // ---- this peer as a worker ----
    uint64_t until_ms, renew_ms;
    struct task_lease_request sent;
    uint64_t sent_ms, gap_ms;
};

enum core_err task_leases_open(struct task_job *m)
{
    m->leases = calloc(1, sizeof *m->leases);
    if (m->leases) m->leases->lessees = calloc(m->copy_count, sizeof *m->leases->lessees);
    return m->leases && m->leases->lessees ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void task_leases_close(struct task_job *m)
{
    if (!m->leases) return;
    free(m->leases->list);
    free(m->leases->lessees);
    free(m->leases);
}

// ---- requests ----

static uint32_t parts_most(const struct task_job *m)
{
    return m->spec.tail.large_leases ? PARTS_MOST : TASK_LEASE_SMALL;
}

// Writes nothing if it doesn't fit.
static void write_request(const struct task_job *m, struct writer *w, const struct task_lease_request *q)
{
    check(q->count <= parts_most(m));
    if (w->capacity - w->size < REQUEST_HEAD + 4 * (size_t)q->count) return;
    write_id(w, &q->id);
    write_u32(w, q->version);
    write_u64(w, q->stamp);
    write_u32(w, q->ms);
    if (m->spec.tail.large_leases)
        write_u16(w, (uint16_t)q->count);
    else
        write_u8(w, (uint8_t)q->count);
    for (uint32_t i = 0; i < q->count; i++) write_u32(w, q->parts[i]);
}

// For untrusted bytes.
static bool read_request(const struct task_job *m, struct reader *r, struct task_lease_request *q)
{
    q->id = read_id(r);
    q->version = read_u32(r);
    q->stamp = read_u64(r);
    q->ms = read_u32(r);
    q->count = m->spec.tail.large_leases ? read_u16(r) : read_u8(r);
    r->failed |= q->count > parts_most(m) || q->ms > LEASE_MOST_MS || (q->ms < LEASE_LEAST_MS && (q->ms || q->count));
    for (uint32_t i = 0; i < q->count && !r->failed; i++) {
        q->parts[i] = read_u32(r);
        r->failed |= q->parts[i] >= m->copy_count;
    }
    return !r->failed;
}

static bool lists(const struct task_lease_request *q, uint32_t part)
{
    for (uint32_t i = 0; i < q->count; i++)
        if (q->parts[i] == part) return true;
    return false;
}

// ---- the decided leases ----

// A worker without one has an empty lease of version 0.
static const struct lease *lease_of(const struct task_job *m, const struct core_id *id)
{
    static const struct lease none;
    for (const struct lease *l = m->leases->list; l && l < m->leases->list + m->leases->count; l++)
        if (id_equal(&l->id, id)) return l;
    return &none;
}

static const struct core_id *lessee_id(const struct task_job *m, uint32_t part)
{
    return m->leases && m->leases->lessees[part] ? &m->leases->list[m->leases->lessees[part] - 1].id : NULL;
}

enum task_lessee task_lessee_of(const struct task_job *m, uint32_t part)
{
    const struct core_id *id = lessee_id(m, part);
    if (!id) return TASK_LESSEE_NONE;
    if (id_equal(id, &m->job->options->key->id)) return TASK_LESSEE_SELF;
    const struct task_worker *w = task_worker_find(m, id);
    return w && w->alive ? TASK_LESSEE_PRESENT : TASK_LESSEE_ABSENT;
}

bool task_lease_covers(const struct task_job *m, const struct task_part_result *r)
{
    return !task_part_is_leased(m, r->part) || (lessee_id(m, r->part) && id_equal(lessee_id(m, r->part), &r->worker));
}

void task_lease_release(struct task_job *m, uint32_t part)
{
    if (!lessee_id(m, part)) return;
    struct lease *l = &m->leases->list[m->leases->lessees[part] - 1];
    uint32_t at = 0;
    while (l->parts[at] != part) at++;
    l->parts[at] = l->parts[--l->count];
    m->leases->lessees[part] = 0;
    m->leases->leased--;
    if (task_open(m, part)) task_part_waits(m, part);
}

static bool is_free(const struct task_job *m, uint32_t part)
{
    const bool is_wanted = task_part_is_leased(m, part) && !m->parts[part].report && !task_part_is_barred(m, part);
    return is_wanted && !m->leases->lessees[part];
}

static bool may_grant(const struct task_job *m)
{
    const struct task_tail *tail = &m->spec.tail;
    return m->state == RUN_RUNNING && (!tail->jobs || m->leases->leased < tail->jobs) &&
           (!tail->halt || m->failed < tail->halt);
}

// All peers must have the same table, so a lack of memory can't be passed over. NULL: the table is full.
static struct lease *make_lease(struct task_leases *all, const struct core_id *id)
{
    for (struct lease *l = all->list; l && l < all->list + all->count; l++)
        if (id_equal(&l->id, id)) return l;
    if (all->count == TASK_NOBODY) return NULL;
    all->list = realloc(all->list, (all->count + 1) * sizeof *all->list);
    check(all->list);
    all->list[all->count] = (struct lease){.id = *id};
    return &all->list[all->count++];
}

static void note_own(struct task_job *m, const struct task_lease_request *q, uint64_t now_ms)
{
    struct task_leases *all = m->leases;
    const uint64_t written_ms = q->stamp - m->job->options->seed;
    if (!q->ms) {
        all->until_ms = all->renew_ms = 0;
        task_results_withdraw(m);
    } else if (written_ms <= now_ms) {  // otherwise it is from before a restart
        if (written_ms + q->ms > all->until_ms) all->until_ms = written_ms + q->ms;
        all->renew_ms = written_ms + q->ms / 4;
    }
}

static void apply_request(struct task_job *m, const struct task_lease_request *q, uint64_t now_ms)
{
    struct task_leases *all = m->leases;
    struct lease *l = lease_of(m, &q->id)->version == q->version ? make_lease(all, &q->id) : NULL;
    if (!l) return;
    for (uint32_t i = l->count; i-- > 0;)
        if (!lists(q, l->parts[i])) task_lease_release(m, l->parts[i]);
    for (uint32_t i = 0; i < q->count; i++) {
        if (!is_free(m, q->parts[i]) || !may_grant(m)) continue;
        check(l->count < PARTS_MOST);
        l->parts[l->count++] = q->parts[i];
        all->lessees[q->parts[i]] = (uint16_t)(l - all->list + 1);
        all->leased++;
    }
    check(!m->spec.tail.jobs || all->leased <= m->spec.tail.jobs);
    l->version++;
    l->ms = q->ms;
    l->decided_ms = now_ms;
    // The worker may not see this decision, and rely on a longer lease before it.
    if (now_ms + q->ms > l->until_ms || !q->ms) l->until_ms = now_ms + q->ms;
    if (id_equal(&q->id, &m->job->options->key->id)) note_own(m, q, now_ms);
}

void task_leases_decided(struct task_job *m, struct slice requests, uint64_t now_ms)
{
    struct reader r = reader_over(requests.data, requests.size);
    for (struct task_lease_request q; r.at < r.size && read_request(m, &r, &q);) apply_request(m, &q, now_ms);
}

// ---- voters ----

enum consensus_validity task_leases_judge(const struct task_job *m, struct slice requests)
{
    struct reader r = reader_over(requests.data, requests.size);
    enum consensus_validity validity = CONSENSUS_VALID;
    for (struct task_lease_request q; r.at < r.size;) {
        if (!m->leases || !read_request(m, &r, &q)) return CONSENSUS_INVALID;
        const struct lease *l = lease_of(m, &q.id);
        const bool has_expired = l->version == q.version && m->job->now_ms >= l->until_ms + MARGIN_MS;
        if (!q.ms && !has_expired) validity = CONSENSUS_DOUBTED;
    }
    return validity;
}

static void keep_request(struct task_worker *w, const struct task_lease_request *q)
{
    if (!w->request) w->request = malloc(sizeof *w->request);
    if (w->request) *w->request = *q;  // without memory it must be repeated
}

void task_lease_word(struct task_job *m, const struct core_id *author, struct slice body)
{
    struct reader r = reader_over(body.data, body.size);
    struct task_worker *w = task_worker_find(m, author);
    struct task_lease_request q;
    if (!m->leases || !w || !read_request(m, &r, &q) || !q.ms || !id_equal(&q.id, author)) return;
    if (q.version >= lease_of(m, author)->version) keep_request(w, &q);
}

// The request of a present worker that a decision could apply; NULL: it has none.
static const struct task_lease_request *request_of(const struct task_job *m, const struct task_worker *w)
{
    return w->request && w->alive && w->request->version == lease_of(m, &w->id)->version ? w->request : NULL;
}

// The lowest free part that it wants; UINT32_MAX: none.
static uint32_t first_wanted(const struct task_job *m, const struct task_lease_request *q)
{
    uint32_t first = UINT32_MAX;
    for (uint32_t i = 0; q && i < q->count; i++)
        if (is_free(m, q->parts[i]) && q->parts[i] < first) first = q->parts[i];
    return first;
}

bool task_others_want_leases(const struct task_job *m)
{
    for (uint32_t i = 0; i < m->worker_count; i++)
        if (i != m->self && first_wanted(m, request_of(m, &m->workers[i])) != UINT32_MAX) return true;
    return false;
}

static bool releases(const struct task_job *m, const struct lease *l, const struct task_lease_request *q)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < q->count; i++) kept += lessee_id(m, q->parts[i]) == &l->id;
    return kept < l->count;
}

static bool is_due(struct task_job *m, uint64_t due_ms, uint64_t now_ms)
{
    if (now_ms < due_ms) task_wake(m, due_ms);
    return now_ms >= due_ms;
}

// With --jobs, the one worker whose request gets the free places: parts then begin in about their order.
static const struct task_lease_request *next_in_line(const struct task_job *m)
{
    const struct task_lease_request *next = NULL;
    uint32_t lowest = UINT32_MAX;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_lease_request *q = request_of(m, &m->workers[i]);
        if (first_wanted(m, q) >= lowest) continue;
        lowest = first_wanted(m, q);
        next = q;
    }
    return next;
}

// The lessee with a request whose lease was decided longest ago. It goes first, since a value holds few large requests.
static uint32_t longest_unserved(const struct task_job *m)
{
    uint32_t first = 0;
    uint64_t first_ms = UINT64_MAX;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_lease_request *q = request_of(m, &m->workers[i]);
        const struct lease *l = q ? lease_of(m, &q->id) : NULL;
        if (!l || !l->count || l->decided_ms >= first_ms) continue;
        first = i;
        first_ms = l->decided_ms;
    }
    return first;
}

void task_leases_plan(struct task_job *m, struct writer *w, uint64_t now_ms)
{
    if (!m->leases) return;
    const bool grants = may_grant(m) && !task_halts(m);
    const struct task_lease_request *next = grants && m->spec.tail.jobs ? next_in_line(m) : NULL;
    bool urgent = next;
    if (next) write_request(m, w, next);
    for (uint32_t i = 0, first = longest_unserved(m); i < m->worker_count; i++) {
        const struct task_lease_request *q = request_of(m, &m->workers[(first + i) % m->worker_count]);
        if (!q || q == next) continue;
        const struct lease *l = lease_of(m, &q->id);
        const bool changes = releases(m, l, q) || (grants && !m->spec.tail.jobs && first_wanted(m, q) != UINT32_MAX);
        // Renewals wait for each other, so that long parts need few decisions.
        const bool renews = l->count && is_due(m, l->decided_ms + l->ms / 8, now_ms);
        urgent |= changes || (renews && is_due(m, l->decided_ms + l->ms / 3, now_ms));
        if (changes || renews) write_request(m, w, q);
    }
    if (!urgent) w->size = 0;
    for (const struct lease *l = m->leases->list; l && l < m->leases->list + m->leases->count; l++) {
        if (!l->count || !is_due(m, l->until_ms + MARGIN_MS + PROPOSE_MS, now_ms)) continue;
        write_request(m, w, &(struct task_lease_request){.id = l->id, .version = l->version});
    }
}

// ---- workers ----

const uint32_t *task_leased_parts(const struct task_job *m, const struct core_id *worker, uint32_t *count,
                                  uint32_t *version)
{
    const struct lease *l = lease_of(m, worker);
    *count = l->count;
    *version = l->version;
    return l->parts;
}

uint64_t task_lease_until_ms(const struct task_job *m)
{
    return m->leases ? m->leases->until_ms : UINT64_MAX;
}

bool task_lease_allows_start(const struct task_job *m, uint32_t part, uint64_t now_ms)
{
    if (!task_part_is_leased(m, part)) return true;
    return task_lessee_of(m, part) == TASK_LESSEE_SELF && now_ms + LEASE_LEAST_MS / 3 < m->leases->until_ms;
}

bool task_lease_has_room(const struct task_job *m)
{
    if (!m->leases) return true;
    const bool within_jobs = !m->spec.tail.jobs || m->attempt_count - m->ran_count < m->spec.tail.jobs;
    const struct lease *l = lease_of(m, &m->job->options->key->id);
    uint32_t listed = m->attempt_count;
    for (uint32_t i = 0; i < l->count; i++) listed += !m->parts[l->parts[i]].attempts;
    return within_jobs && listed < parts_most(m);
}

// Lists this peer's attempts, and its leased parts whose results don't count yet.
static void make_request(const struct task_job *m, const struct lease *l, uint64_t now_ms, struct task_lease_request *q)
{
    uint64_t ms = LEASE_LEAST_MS;
    q->count = 0;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        if (!task_part_is_leased(m, a->part)) continue;
        if (a->began && (now_ms - a->since_ms) / AGE_SHARE > ms) ms = (now_ms - a->since_ms) / AGE_SHARE;
        q->parts[q->count++] = a->part;
    }
    for (uint32_t i = 0; i < l->count && q->count < parts_most(m); i++)
        if (!task_open(m, l->parts[i]) && !m->parts[l->parts[i]].attempts) q->parts[q->count++] = l->parts[i];
    q->id = m->job->options->key->id;
    q->version = l->version;
    q->stamp = m->job->options->seed + now_ms;
    q->ms = ms < LEASE_MOST_MS ? (uint32_t)ms : LEASE_MOST_MS;
}

void task_lease_request(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_leases *all = m->leases;
    struct task_lease_request q;
    if (!all || !task_self(m)) return;
    const struct lease *l = lease_of(m, &m->job->options->key->id);
    make_request(m, l, now_ms, &q);
    const bool is_repeat = all->sent_ms && all->sent.version == q.version && all->sent.count == q.count &&
                           memcmp(all->sent.parts, q.parts, q.count * sizeof *q.parts) == 0;
    const bool is_granted = q.count == l->count && !releases(m, l, &q);
    const bool replaces = !is_repeat && all->sent_ms && all->sent.version == q.version;
    if (is_granted && !replaces && (!l->count || !is_due(m, all->renew_ms, now_ms))) return;
    if (!is_due(m, all->sent_ms + (is_repeat ? all->gap_ms : 0), now_ms)) return;
    uint8_t body[REQUEST_MOST];
    struct writer w = writer_over(body, sizeof body);
    write_request(m, &w, &q);
    task_broadcast(m, TASK_STATEMENT_LEASE, (struct slice){body, w.size}, out);
    keep_request(task_self(m), &q);
    all->gap_ms = !is_repeat ? RESEND_MS : 2 * all->gap_ms < q.ms / 8 ? 2 * all->gap_ms : q.ms / 8;
    all->sent = q;
    all->sent_ms = now_ms;
    task_wake(m, now_ms + all->gap_ms);
}
