// The verb load, and other watchers' questions: load_tree.h over links. The first question of a verb goes to all
// members and brings the totals; if more than LOAD_SHOWN_MAX rows are wanted, further ones go only to those members.
// Then the members whose rows have come are asked for their GPUs.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/json_values.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/inspect/gpu_table.h"
#include "node/inspect/inspect.h"
#include "node/look/work_list.h"
#include "node/node.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { OPEN_MAX = 32, WAIT_MS = 1500, WAIT_MS_A_THOUSAND = 300, LIST_MAX = LOAD_FANOUT * 6000 };

struct load_verb {
    struct inspect *all;
    struct session *session;
    uint8_t *wanted;  // entries of the members whose rows are still to be asked for
    size_t wanted_count;
    json_t *answer;
    size_t gpus_from, gpus_end;  // the answer's rows that the open question for GPUs is about
    struct gpu_table gpus;
};

struct load_asking {
    struct load_asking *next;
    enum inspect_what what;  // INSPECT_LOAD or INSPECT_GPUS
    struct load_tree tree;
    uint64_t nonce;
    struct core_id parent;  // zero: this peer is the watcher
    uint64_t parent_nonce;
    struct load_verb verb;
};

// ---- members by key ----

static uint64_t key_of(const struct core_id *id)
{
    uint64_t key = 0;
    for (int i = 0; i < 8; i++) key = key << 8 | id->bytes[i];
    return key;
}

// The table is sorted by id.
static bool find_key(const struct gossip *g, uint64_t key, struct gossip_member *m)
{
    for (uint32_t from = 0, to = gossip_member_count(g); from < to;) {
        const uint32_t middle = from + (to - from) / 2;
        gossip_member_at(g, middle, m);
        if (key_of(&m->id) == key) return true;
        *(key_of(&m->id) < key ? &from : &to) = middle + (key_of(&m->id) < key);
    }
    return false;
}

static bool can_answer(const struct gossip_member *m)
{
    return !m->self && m->state == GOSSIP_ALIVE;
}

// ---- one question ----

static void drop(struct inspect *all, struct load_asking *a)
{
    struct load_asking **link = &all->loads;
    while (*link != a) link = &(*link)->next;
    *link = a->next;
    if (a->verb.session) a->verb.session->state = NULL;
    load_tree_close(&a->tree);
    free(a->verb.wanted);
    gpu_table_close(&a->verb.gpus);
    json_decref(a->verb.answer);
    free(a);
}

// NULL: too many are open.
static struct load_asking *add(struct inspect *all)
{
    uint32_t open = 0;
    for (const struct load_asking *a = all->loads; a; a = a->next) open++;
    struct load_asking *a = open < OPEN_MAX ? calloc(1, sizeof *a) : NULL;
    if (!a) return NULL;
    a->what = INSPECT_LOAD;
    a->next = all->loads;
    return all->loads = a;
}

// Opens the tree with this peer's own row.
static enum core_err open_tree(struct inspect *all, struct load_asking *a, struct slice list, uint64_t wait_ms)
{
    static const uint64_t hidden[LOAD_SUMS] = {[LOAD_ANSWERED] = 1, [LOAD_HIDDEN] = 1};
    const bool shown = id_is_zero(&a->parent) || self_shows_load(all->parts->self);
    const struct load_meter *own = &all->meter;
    const uint64_t now_ms = all->parts->rt->now_ms;
    if (shown) gpu_readings_watch(all->parts->devices->readings);
    if (a->what == INSPECT_GPUS) {
        uint8_t row[LOAD_GPUS_ROW_MAX];
        struct writer w = writer_over(row, sizeof row);
        gpu_report_write_all(&w, all->parts->devices, shown);
        return load_tree_open(&a->tree, LOAD_GPUS_LIMITS, list, (uint64_t[LOAD_SUMS]){0}, (struct slice){row, w.size},
                              wait_ms, now_ms);
    }
    if (!shown)
        return load_tree_open(&a->tree, LOAD_LIMITS, list, hidden, (struct slice){own->row, 0}, wait_ms, now_ms);
    load_meter_read(&all->meter, all->parts);
    return load_tree_open(&a->tree, LOAD_LIMITS, list, own->sums, (struct slice){own->row, own->row_size}, wait_ms,
                          now_ms);
}

static enum core_err begin(struct inspect *all, struct load_asking *a, struct slice list, uint64_t wait_ms)
{
    load_tree_close(&a->tree);
    random_bytes(&a->nonce, sizeof a->nonce);
    const enum core_err err = open_tree(all, a, list, wait_ms);
    for (struct load_child *c = a->tree.children; !err && c < a->tree.children + a->tree.child_count; c++) {
        struct gossip_member m;
        c->over = !find_key(inspect_gossip(all), c->key, &m) || !can_answer(&m);
        if (c->over) continue;
        inspect_ask(all, &m.id,
                    (struct message_inspect_ask){
                        .nonce = a->nonce, .what = a->what, .argument = a->tree.child_wait_ms, .body = c->list});
    }
    return err;
}

enum core_err load_asked(struct inspect *all, const struct core_id *from, const struct message_inspect_ask *ask)
{
    struct reader in = reader_over(ask->body.data, ask->body.size);
    if (read_u64(&in) != key_of(&all->parts->self->key.id)) return CORE_ERR_MALFORMED;
    struct load_asking *a = add(all);
    if (!a) return CORE_ERR_OK;
    a->what = (enum inspect_what)ask->what;
    a->parent = *from;
    a->parent_nonce = ask->nonce;
    const enum core_err err = begin(all, a, ask->body, ask->argument);
    if (err) drop(all, a);
    return err == CORE_ERR_MALFORMED ? err : CORE_ERR_OK;
}

enum core_err load_told(struct inspect *all, const struct core_id *from, const struct message_inspect_tell *tell)
{
    for (struct load_asking *a = all->loads; a; a = a->next)
        if (a->nonce == tell->nonce && load_tree_told(&a->tree, key_of(from), tell->body) == CORE_ERR_MALFORMED)
            return CORE_ERR_MALFORMED;
    return CORE_ERR_OK;
}

// ---- others' work ----
// Only its leader and its workers know of a loop or of calls. Other members hear of them while they watch the load.

enum { HEARD_MS = 5000, HEARD_MAX = 4096 };

struct heard_work {
    struct heard_work *next;
    enum work_item_kind kind;
    uint8_t id[WORK_ID_SIZE];
    struct core_id owner, host;
    uint32_t busy;
    uint64_t until_ms;
};

// Frees what has expired, and all of that host. Returns the number of the others.
static uint32_t forget_work(struct inspect *all, const struct core_id *host, uint64_t now_ms)
{
    uint32_t count = 0;
    for (struct heard_work **at = &all->heard, *h; (h = *at);) {
        if (now_ms < h->until_ms && !(host && id_equal(&h->host, host))) {
            at = &h->next;
            count++;
        } else {
            *at = h->next;
            free(h);
        }
    }
    return count;
}

// Puts the owners' names into a row's `work`, and notes what the list of work may lack.
static void take_work(struct inspect *all, const struct gossip_member *host, json_t *work)
{
    const uint64_t now_ms = all->parts->rt->now_ms;
    uint32_t count = forget_work(all, &host->id, now_ms);
    json_t *item;
    size_t i;
    json_array_foreach(work, i, item)
    {
        struct gossip_member owner;
        char name[64];
        if (!find_key(inspect_gossip(all), strtoull(json_string_value(json_object_get(item, "by")), NULL, 16), &owner))
            continue;
        json_object_set_new(item, "by", json_string(member_name(all->parts->protocol->peer, &owner.id, name)));
        const enum work_item_kind kind = work_kind_of(json_string_value(json_object_get(item, "kind")));
        const bool has_no_job = kind == WORK_OF_LOOP || kind == WORK_OF_CALLS || kind == WORK_OF_RANKS;
        const bool is_news = has_no_job && !host->self && !owner.self;
        struct heard_work *h = is_news && count++ < HEARD_MAX ? malloc(sizeof *h) : NULL;
        if (!h) continue;
        *h = (struct heard_work){.next = all->heard,
                                 .kind = kind,
                                 .owner = owner.id,
                                 .host = host->id,
                                 .busy = (uint32_t)json_integer_value(json_object_get(item, "busy")),
                                 .until_ms = now_ms + HEARD_MS};
        check(hex_decode(h->id, sizeof h->id, json_string_value(json_object_get(item, "id"))));
        all->heard = h;
    }
}

void load_list_work(void *inspect, struct work_list *l)
{
    struct inspect *all = inspect;
    (void)forget_work(all, NULL, all->parts->rt->now_ms);
    for (const struct heard_work *h = all->heard; h; h = h->next) {
        work_list_add(
            l, &(struct work_item){.kind = h->kind, .id = {h->id, sizeof h->id}, .partial = true, .owner = &h->owner});
        work_list_host(l, &h->host, h->busy);
    }
}

// ---- the watcher ----

static void write_entry(struct writer *w, const struct gossip_member *m, bool shown)
{
    write_u64(w, key_of(&m->id));
    write_u8(w, (uint8_t)((shown ? LOAD_SHOWN : 0) | (m->dialable ? LOAD_REACHED : 0)));
}

static void take_answer(struct inspect *all, struct load_asking *a)
{
    const struct slice answer = load_tree_answer(&a->tree);
    struct reader in = reader_over(answer.data, answer.size);
    uint64_t sums[LOAD_SUMS];
    for (int i = 0; i < LOAD_SUMS; i++) sums[i] = read_u64(&in);
    if (!json_object_get(a->verb.answer, "answered")) load_numbers_json(a->verb.answer, sums, LOAD_ANSWERED);
    while (in.at < in.size && !in.failed) {
        struct gossip_member m;
        char name[64];
        const bool known = find_key(inspect_gossip(all), read_u64(&in), &m);
        json_t *numbers = load_row_json(read_slice(&in, LOAD_ROW_MAX));
        if (known && numbers) {
            json_t *row = json_pack("{s:s, s:o}", "name", member_name(all->parts->protocol->peer, &m.id, name), "id",
                                    json_id(&m.id));
            take_work(all, &m, json_object_get(numbers, "work"));
            json_object_update(row, numbers);
            json_array_append_new(json_object_get(a->verb.answer, "rows"), row);
        }
        json_decref(numbers);
    }
}

// False: there are no more rows to ask for.
static bool ask_for_more(struct inspect *all, struct load_asking *a)
{
    uint8_t list[(1 + LOAD_SHOWN_MAX) * LOAD_ENTRY];
    struct writer w = writer_over(list, sizeof list);
    const size_t count = a->verb.wanted_count < LOAD_SHOWN_MAX ? a->verb.wanted_count : LOAD_SHOWN_MAX;
    if (!count) return false;
    a->verb.wanted_count -= count;
    write_entry(&w, &(struct gossip_member){.id = all->parts->self->key.id}, false);
    write_bytes(&w, a->verb.wanted + a->verb.wanted_count * LOAD_ENTRY, count * LOAD_ENTRY);
    return !begin(all, a, (struct slice){list, w.size}, WAIT_MS);
}

// `ids`: an object whose keys are the ids that the request names; NULL: it wants all.
static bool is_wanted(const json_t *ids, const struct core_id *id)
{
    char hex[2 * CORE_ID_SIZE + 1];
    hex_encode(hex, id->bytes, CORE_ID_SIZE);
    return !ids || json_object_get(ids, hex);
}

// Writes the first question's list, and keeps the rows that it has no room for.
static void list_members(const struct inspect *all, const json_t *ids, struct writer *list, struct load_verb *verb)
{
    const struct gossip *g = inspect_gossip(all);
    const struct core_id *self = &all->parts->self->key.id;
    struct writer later = writer_over(verb->wanted, list->capacity);
    uint32_t shown = is_wanted(ids, self);
    write_entry(list, &(struct gossip_member){.id = *self}, shown);
    for (uint32_t i = 0; i < gossip_member_count(g) && list->size < list->capacity; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (!can_answer(&m)) continue;
        const bool wanted = is_wanted(ids, &m.id);
        write_entry(list, &m, wanted && shown < LOAD_SHOWN_MAX);
        if (wanted && shown++ >= LOAD_SHOWN_MAX) write_entry(&later, &m, true);
    }
    verb->wanted_count = later.size / LOAD_ENTRY;
    verb->answer =
        json_pack("{s:I, s:i, s:[]}", "members", (json_int_t)(list->size / LOAD_ENTRY), "not_told", 0, "rows");
}

static void closed(struct session *s)
{
    struct load_asking *a = s->state;
    if (a) drop(a->verb.all, a);
}

static void tick(struct session *s, uint64_t now_ms)
{
    const struct load_asking *a = s->state;
    (void)now_ms;
    if (a) load_tick(a->verb.all);
}

void verb_load(struct inspect *all, struct session *s)
{
    const uint32_t known = gossip_member_count(inspect_gossip(all)), count = known < LIST_MAX ? known + 1 : LIST_MAX;
    const json_t *named = json_object_get(s->request, "peers"), *id;
    json_t *ids = named ? json_object() : NULL;
    struct load_asking *a = add(all);
    struct writer list = writer_over(malloc((size_t)count * LOAD_ENTRY), (size_t)count * LOAD_ENTRY);
    size_t i;
    json_array_foreach(named, i, id) json_object_set_new(ids, json_string_value(id), json_true());
    if (a) a->verb = (struct load_verb){.all = all, .session = s, .wanted = malloc(list.capacity)};
    enum core_err err = !a ? CORE_ERR_LIMIT : list.data && a->verb.wanted ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err) list_members(all, ids, &list, &a->verb);
    if (!err) err = begin(all, a, (struct slice){list.data, list.size}, WAIT_MS + WAIT_MS_A_THOUSAND * (count / 1000));
    free(list.data);
    json_decref(ids);
    if (!err) {
        s->state = a;
        s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
        return;
    }
    if (a) drop(all, a);
    session_fail(s, err, "try again in a moment", "can't ask for the members' load: %s", core_error_text(err));
}

// ---- the watcher's table of GPUs ----

// The member of one of the answer's rows. False: it is forgotten by now.
static bool find_reporter(const struct inspect *all, const struct load_verb *verb, size_t index,
                          struct gossip_member *m, struct gpu_reporter *out)
{
    json_t *row = json_array_get(json_object_get(verb->answer, "rows"), index);
    struct core_id id;
    check(hex_decode(id.bytes, CORE_ID_SIZE, json_string_value(json_object_get(row, "id"))));
    if (!find_key(inspect_gossip(all), key_of(&id), m)) return false;
    *out = (struct gpu_reporter){.row = row, .host = m->host, .is_watcher = m->self, .is_helper = m->helper};
    return true;
}

static void take_gpu_reports(const struct inspect *all, struct load_verb *verb, const struct gpu_reporter *from,
                             struct slice row)
{
    struct reader in = reader_over(row.data, row.size);
    for (struct gpu_report report; gpu_report_read(&in, &report);) {
        struct gossip_member owner;
        char name[MEMBER_LABEL_SIZE] = "";
        if (find_key(inspect_gossip(all), report.member, &owner))
            member_label(all->parts->protocol->peer, &owner.id, name);
        gpu_table_add(&verb->gpus, from, &report, name);
    }
}

// False: that member wasn't asked, or hasn't answered.
static bool find_gpu_reports(struct load_tree *tree, uint64_t key, struct slice *row)
{
    const struct slice answer = load_tree_answer(tree);
    struct reader in = reader_over(answer.data + sizeof tree->sums, answer.size - sizeof tree->sums);
    while (in.at < in.size && !in.failed) {
        const bool is_found = read_u64(&in) == key;
        *row = read_slice(&in, LOAD_GPUS_ROW_MAX);
        if (is_found) return true;
    }
    return false;
}

static void take_gpus(const struct inspect *all, struct load_asking *a)
{
    for (size_t i = a->verb.gpus_from; i < a->verb.gpus_end; i++) {
        struct gossip_member m;
        struct gpu_reporter from;
        struct slice row;
        if (!find_reporter(all, &a->verb, i, &m, &from)) continue;
        if (find_gpu_reports(&a->tree, key_of(&m.id), &row))
            take_gpu_reports(all, &a->verb, &from, row);
        else
            gpu_table_add_unreported(&a->verb.gpus, &from);
    }
}

// Asks the members of the next rows. False: none is left.
static bool ask_for_gpus(struct inspect *all, struct load_asking *a)
{
    struct load_verb *verb = &a->verb;
    uint8_t list[(1 + LOAD_GPUS_SHOWN_MAX) * LOAD_ENTRY];
    struct writer own = writer_over(list, LOAD_ENTRY),
                  others = writer_over(list + LOAD_ENTRY, sizeof list - LOAD_ENTRY);
    bool shows_own = false;
    verb->gpus_from = verb->gpus_end;
    verb->gpus_end = MIN(verb->gpus_from + LOAD_GPUS_SHOWN_MAX, json_array_size(json_object_get(verb->answer, "rows")));
    if (verb->gpus_from == verb->gpus_end) return false;
    for (size_t i = verb->gpus_from; i < verb->gpus_end; i++) {
        struct gossip_member m;
        struct gpu_reporter from;
        if (!find_reporter(all, verb, i, &m, &from)) continue;
        shows_own |= m.self;
        if (can_answer(&m)) write_entry(&others, &m, true);
    }
    write_entry(&own, &(struct gossip_member){.id = all->parts->self->key.id}, shows_own);
    a->what = INSPECT_GPUS;
    return !begin(all, a, (struct slice){list, own.size + others.size}, WAIT_MS);
}

// ---- ends ----

// False: it goes on.
static bool finish(struct inspect *all, struct load_asking *a)
{
    if (!id_is_zero(&a->parent)) {
        inspect_tell(all, &a->parent, a->parent_nonce, CORE_ERR_OK, load_tree_answer(&a->tree));
        return true;
    }
    if (a->what == INSPECT_GPUS) {
        take_gpus(all, a);
    } else {
        take_answer(all, a);
        if (ask_for_more(all, a)) return false;
    }
    if (ask_for_gpus(all, a)) return false;
    gpu_table_finish(&a->verb.gpus, a->verb.answer);
    a->verb.session->state = NULL;
    session_end(a->verb.session, 0, json_incref(a->verb.answer));
    return true;
}

void load_tick(struct inspect *all)
{
    for (struct load_asking *a = all->loads, *next; a; a = next) {
        next = a->next;
        if (load_tree_done(&a->tree, all->parts->rt->now_ms) && finish(all, a)) drop(all, a);
    }
}

uint64_t load_next_ms(const struct inspect *all)
{
    uint64_t next_ms = UINT64_MAX;
    for (const struct load_asking *a = all->loads; a; a = a->next) {
        const uint64_t due_ms = load_tree_done(&a->tree, 0) ? 0 : a->tree.until_ms;
        if (due_ms < next_ms) next_ms = due_ms;
    }
    return next_ms;
}

void load_close(struct inspect *all)
{
    while (all->loads) drop(all, all->loads);
    (void)forget_work(all, NULL, UINT64_MAX);
}
