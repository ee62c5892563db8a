// Loans: the shards that this peer holds for each caller, their memory, and its return to the owner (stepping.h).
#include <fcntl.h>
#include <linux/mempolicy.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/open_files.h"
#include "node/protocol.h"
#include "node/rest_control.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"
#include "node/task/tasks.h"
#include "client/refusal.h"

enum {
    PAGE = 4096,
    SPARE_MS = 1000,
    SPARE_KEPT = 256 << 20,   // of the machine's spare memory, shards leave so much, ..
    SPARE_LEAST = 128 << 20,  // .. and below this, other members' are dropped
    WORKERS_PART = 8,         // shards leave an eighth of the lent memory to the workers that read them
    FILES_FOR_OTHERS = 2 * CONTROL_DESCRIPTORS,
};

// ---- room ----

static bool is_own(const struct loan *l)
{
    return stepping_is_self(l->all, &l->caller.leader);
}

uint64_t loans_bytes(const struct stepping *all, bool own)
{
    uint64_t bytes = 0;
    for (const struct loan *l = all->loans; l; l = l->next) bytes += !own || is_own(l) ? l->bytes : 0;
    return bytes;
}

// The machine's spare memory if it held no shards.
static uint64_t spare_bytes(struct stepping *all)
{
    if (all->spare_ms && all->parts->rt->now_ms < all->spare_ms + SPARE_MS) return all->spare;
    const uint64_t now = spare_now(all->parts->rest_control->root);
    all->spare = now == UINT64_MAX ? now : now + loans_bytes(all, false);
    all->spare_ms = all->parts->rt->now_ms;
    return all->spare;
}

uint64_t loans_lent_bytes(const struct stepping *all)
{
    const uint64_t lent = part_room_memory(all->parts->tasks);
    return lent - lent / WORKERS_PART;
}

// The most that all shards together may take.
static uint64_t room_bytes(struct stepping *all)
{
    const uint64_t lent = loans_lent_bytes(all), spare = spare_bytes(all);
    const uint64_t usable = spare > SPARE_KEPT ? spare - SPARE_KEPT : spare / 4;
    return usable < lent ? usable : lent;
}

const char *loans_denial(const struct stepping *all, const struct core_id *member)
{
    const struct node_options *o = all->parts->self->options;
    if (!o->lend_percent || !o->lends_tasks) return refusal_words(REFUSAL_LENDS_NOTHING);
    return borrowers_serves(all->parts->borrowers, member) ? NULL : refusal_words(REFUSAL_LENDS_TO_OTHERS);
}

const char *loans_hindrance(const struct stepping *all, const struct core_id *member)
{
    const struct tasks *tasks = all->parts->tasks;
    const struct node_options *o = all->parts->self->options;
    const bool others = !stepping_is_self(all, member);
    if (tasks->stopping) return refusal_words(REFUSAL_LENDS_NOTHING);
    if (others && all->parts->devices->rests[0]) return "rests";
    if (others && o->when_idle && !tasks->idle.idle) return "is in use";
    if (tasks->sandbox == SANDBOX_NONE) return "has no working sandbox (mycel doctor)";
    if (o->store == NODE_STORE_NONE) return "keeps nothing in its store";
    return tasks_slots(tasks) ? NULL : refusal_words(REFUSAL_STARTING);
}

// Why this peer holds nothing for the member, after this peer's name; NULL: it does.
static const char *refusal(const struct stepping *all, const struct core_id *member)
{
    const char *denial = loans_denial(all, member);
    return denial && !offers_name(all, member) ? denial : loans_hindrance(all, member);
}

struct steps_terms loans_terms(void *context, const struct steps_caller *caller)
{
    struct stepping *all = context;
    struct steps_terms terms = {0};
    const char *why = refusal(all, &caller->leader);
    const char *told = why ? why : loans_denial(all, &caller->leader);  // with slots: they are only for its offers
    if (told) snprintf(terms.why, sizeof terms.why, "%s", told);
    if (why) return terms;
    const struct loan *l = loan_find(all, caller);
    const uint64_t room = room_bytes(all), has = l ? l->bytes : 0;
    const uint64_t taken = loans_bytes(all, stepping_is_self(all, &caller->leader));
    terms.slots = tasks_slots(all->parts->tasks);
    terms.memory = has + (room > taken ? room - taken : 0);
    return terms;
}

static void take_back(struct loan *l, const char *why)
{
    struct stepping *all = l->all;
    const struct steps_caller caller = l->caller;
    event_emit(&all->parts->rt->events, "steps.taken_back", EV_ID("peer", &caller.leader), EV_U64("bytes", l->bytes),
               EV_TEXT("why", why));
    loan_end(l);
    steps_dropped(stepping_machine(all), &caller, 0, (struct steps_range){0, STEPS_SHARDS_MAX});
    all->unsettled = true;
}

void loans_end_offer(struct stepping *all, uint32_t slot)
{
    for (struct loan *l = all->loans, *next; l; l = next) {
        next = l->next;
        if (l->offers >> slot & 1) take_back(l, "an offer has ended");
    }
}

// Another member's largest loan; NULL: there is none.
static struct loan *largest_of_others(const struct stepping *all)
{
    struct loan *largest = NULL;
    for (struct loan *l = all->loans; l; l = l->next)
        if (!is_own(l) && l->bytes && (!largest || l->bytes > largest->bytes)) largest = l;
    return largest;
}

static bool is_memory_short(struct stepping *all)
{
    const uint64_t held = loans_bytes(all, false), spare = spare_bytes(all);
    return held > loans_lent_bytes(all) || (held > spare / 4 && held + SPARE_LEAST > spare);
}

void loans_review(struct stepping *all)
{
    for (struct loan *l = all->loans, *next; l; l = next) {
        const char *why = refusal(all, &l->caller.leader);
        // A loan that is for offers alone may stay. Another one goes whole, and steps over offers fill it again.
        if (!why && l->is_lent) why = loans_denial(all, &l->caller.leader);
        next = l->next;
        if (why && !is_own(l) && all->parts->tasks->sandbox != SANDBOX_TRYING) take_back(l, why);
    }
    for (struct loan *l; (l = largest_of_others(all)) && is_memory_short(all);)
        take_back(l, "its owner needs the memory");
    all->crowded = false;
}

// Each shard takes an open file. Raises the limit if the system allows that.
static bool has_file_to_spare(const struct stepping *all)
{
    struct rlimit limit;
    uint64_t shards = 1;
    for (const struct loan *l = all->loans; l; l = l->next) shards += l->shards;
    if (shards <= open_files_limit() / 4) return true;
    if (getrlimit(RLIMIT_NOFILE, &limit) || shards + FILES_FOR_OTHERS > limit.rlim_max) return false;
    const uint64_t wanted = shards + FILES_FOR_OTHERS + (uint64_t)TASKS_SLOT_FILES * tasks_slots(all->parts->tasks);
    if (limit.rlim_cur < wanted) limit.rlim_cur = wanted < limit.rlim_max ? wanted : limit.rlim_max;
    return setrlimit(RLIMIT_NOFILE, &limit) == 0;
}

// ---- memory nodes ----

int step_node_of(const struct tasks *tasks, uint32_t index, uint32_t count, struct sched_cpus *cpus)
{
    const struct sched_topology *t = tasks->devices->topology;
    if (cpus) *cpus = (struct sched_cpus){{0}};
    if (t->nodes_count < 2) return STEP_ANY_NODE;
    const struct sched_cpus own = part_room_cpus(tasks);
    const uint32_t bound = sched_cpus_count(&own), all = bound ? bound : t->cpus_count;
    uint32_t skipped = count ? (uint32_t)((uint64_t)index * all / count) : index % all, node = SCHED_NO_NODE;
    for (uint32_t i = 0; i < t->cpus_count && node == SCHED_NO_NODE; i++)
        if ((!bound || sched_cpus_has(&own, t->cpus[i].os_index)) && !skipped--) node = t->cpus[i].node;
    if (node >= t->nodes_count) return STEP_ANY_NODE;
    for (uint32_t i = 0; cpus && i < t->cpus_count; i++)
        if (t->cpus[i].node == node && (!bound || sched_cpus_has(&own, t->cpus[i].os_index)))
            sched_cpus_add(cpus, t->cpus[i].os_index);
    return (int)t->nodes[node].os_index;
}

// The policy belongs to the file, so it outlasts the mapping. If the system refuses, the shard is slower, not wrong.
static void prefer_node(const struct shard *s)
{
    enum { BITS = 1024, WORD = 8 * sizeof(unsigned long) };
    unsigned long mask[BITS / WORD] = {0};
    if (s->node < 0 || s->node >= BITS || !s->bytes) return;
    void *data = mmap(NULL, s->bytes, PROT_NONE, MAP_SHARED, s->file, 0);
    if (data == MAP_FAILED) return;
    mask[s->node / WORD] = 1ul << s->node % WORD;
    (void)!syscall(SYS_mbind, data, s->bytes, MPOL_PREFERRED, mask, BITS, 0);
    munmap(data, s->bytes);
}

// ---- shards ----

// A small shard takes a page all the same.
static uint64_t cost_of(uint64_t bytes)
{
    return bytes < PAGE ? PAGE : bytes;
}

struct resident *resident_new(struct loan *l, uint64_t bytes, uint32_t shard, bool exempt)
{
    struct stepping *all = l->all;
    const uint64_t room = room_bytes(all), cost = cost_of(bytes);
    const bool fits = cost <= room && loans_bytes(all, is_own(l)) <= room - cost;
    struct resident *r = (fits || exempt) && has_file_to_spare(all) ? malloc(sizeof *r) : NULL;
    if (!r) return NULL;
    const struct shard made = {++all->serials, -1, bytes, step_node_of(all->parts->tasks, shard, 0, NULL)};
    *r = (struct resident){.shard = made, .loan = l, .users = 1};
    l->bytes += cost;
    l->shards++;
    all->crowded |= is_own(l) && loans_bytes(all, false) > room;
    return r;
}

const char *resident_lack(const struct stepping *all)
{
    return has_file_to_spare(all) ? "has no memory for a shard" : refusal_words(REFUSAL_NO_FILES);
}

bool resident_make_file(struct resident *r)
{
    r->shard.file = memfd_create("mycel-shard", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (r->shard.file < 0 || ftruncate(r->shard.file, (off_t)r->shard.bytes)) return false;
    prefer_node(&r->shard);
    return true;
}

bool resident_seal(struct resident *r)
{
    const int wanted = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE, has = fcntl(r->shard.file, F_GET_SEALS);
    return has >= 0 && ((has & wanted) == wanted || fcntl(r->shard.file, F_ADD_SEALS, wanted) == 0);
}

void resident_release(struct resident *r)
{
    if (!r || --r->users) return;
    struct stepping *all = r->loan->all;
    for (uint32_t k = 0; k < FRAME_KINDS; k++)
        if (all->kinds[k] && all->kinds[k]->dropped) all->kinds[k]->dropped(all->states[k], r->shard.serial);
    if (r->shard.file >= 0) close(r->shard.file);
    r->loan->bytes -= cost_of(r->shard.bytes);
    r->loan->shards--;
    free(r);
}

void digest_begin(crypto_onetimeauth_state *state, const struct steps_caller *caller)
{
    uint8_t bytes[8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u64(&w, caller->connection);
    const struct core_hash key = hash_bytes(bytes, sizeof bytes);
    crypto_onetimeauth_init(state, key.bytes);
}

uint64_t digest_end(crypto_onetimeauth_state *state)
{
    uint8_t tag[crypto_onetimeauth_BYTES];
    crypto_onetimeauth_final(state, tag);
    struct reader r = reader_over(tag, sizeof tag);
    return read_u64(&r) | 1;  // 0 means none
}

// ---- a loan's table ----

struct loan *loan_find(const struct stepping *all, const struct steps_caller *caller)
{
    struct loan *l = all->loans;
    while (l && !(l->caller.connection == caller->connection && id_equal(&l->caller.leader, &caller->leader)))
        l = l->next;
    return l;
}

struct loan *loan_open(struct stepping *all, const struct steps_caller *caller)
{
    struct loan *l = loan_find(all, caller);
    if (l || !(l = malloc(sizeof *l))) return l;
    *l = (struct loan){
        .next = all->loans, .all = all, .caller = *caller, .is_lent = !loans_denial(all, &caller->leader)};
    return all->loans = l;
}

static struct holding *holding_of(const struct loan *l, uint32_t collection)
{
    struct holding *h = l->holdings;
    while (h && h->collection != collection) h = h->next;
    return h;
}

struct resident *loan_shard(const struct loan *l, uint32_t collection, uint32_t shard)
{
    const struct holding *h = l ? holding_of(l, collection) : NULL;
    return h && shard < h->room ? h->shards[shard] : NULL;
}

// The table counts as lent memory, since a leader chooses its size.
static bool holding_grow(struct loan *l, struct holding *h, uint32_t shard)
{
    if (shard < h->room) return true;
    const uint32_t room = shard + 1 > 2 * h->room ? shard + 1 : 2 * h->room;
    struct resident **grown = realloc(h->shards, room * sizeof(struct resident *));
    if (!grown) return false;
    memset(grown + h->room, 0, (room - h->room) * sizeof(struct resident *));
    l->bytes += (room - h->room) * sizeof(struct resident *);
    h->shards = grown;
    h->room = room;
    return true;
}

bool resident_install(struct resident *r, uint32_t collection, uint32_t shard)
{
    struct loan *l = r->loan;
    struct holding *h = holding_of(l, collection);
    if (!h && (h = malloc(sizeof *h))) {
        *h = (struct holding){.next = l->holdings, .collection = collection};
        l->holdings = h;
    }
    if (!h || !holding_grow(l, h, shard)) {
        resident_release(r);
        steps_dropped(stepping_machine(l->all), &l->caller, collection, (struct steps_range){shard, 1});
        return false;
    }
    struct resident *earlier = h->shards[shard];
    h->shards[shard] = r;
    h->count += !earlier;
    resident_release(earlier);
    return true;
}

void loan_drop(struct loan *l, uint32_t collection, struct steps_range range)
{
    struct holding **at = &l->holdings, *h;
    while ((h = *at) && h->collection != collection) at = &h->next;
    if (!h) return;
    for (uint32_t i = range.first; i < h->room && i - range.first < range.count; i++) {
        struct resident *r = h->shards[i];
        h->shards[i] = NULL;
        h->count -= r != NULL;
        resident_release(r);
    }
    if (h->count) return;
    *at = h->next;
    l->bytes -= h->room * sizeof(struct resident *);
    free(h->shards);
    free(h);
}

void loan_end(struct loan *l)
{
    struct stepping *all = l->all;
    work_stop(all, l, 0);
    pulls_stop(all, l, 0);
    for (uint32_t k = 0; k < FRAME_KINDS; k++)
        if (all->kinds[k] && all->kinds[k]->detached)
            all->kinds[k]->detached(all->states[k], &l->caller.leader, l->caller.connection);
    while (l->holdings) loan_drop(l, l->holdings->collection, (struct steps_range){0, UINT32_MAX});
    check(!l->bytes && !l->shards);
    struct loan **at = &all->loans;
    while (*at != l) at = &(*at)->next;
    *at = l->next;
    free(l);
}
