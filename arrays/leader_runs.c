// The instructions for a launch, a fill or a copy. The last cuts (cut.h) are cached, so a loop computes each one once.
// Copies that are still current don't travel again. An array gets the layout that a cut wishes once its present one has
// wasted as many bytes as the move takes; that threshold doubles with each move.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"

enum {
    KEY_WORDS = 8 + ARRAY_HOLDERS_MAX + 7 * KERNEL_PARAMETERS_MAX,
    SEARCHES_FIRST = 16,     // cuts of a kernel; of the later ones only a few search for the best axis
    TRAPPED_RUN_LEAST = 16,  // chunks in each run of a trapped array's layout
    TRAPPED_CHUNKS = 8192,
};

struct cut_key {
    uint32_t count;
    uint64_t words[KEY_WORDS];
};

struct leader_cut {
    struct array_cut *cut;
    struct cut_key key;
};

// ---- kernels ----

// NULL: no memory.
static struct leader_code *entry_of_code(struct leader *l, struct mycel_code *code)
{
    uint32_t number = 1;
    if (code->number) return &l->codes[code->number];
    while (number < l->code_room && l->codes[number].code) number++;
    if (number >= l->code_room) {
        struct leader_code *grown = realloc(l->codes, 2 * (size_t)number * sizeof *grown);
        if (!grown) return NULL;
        memset(grown + l->code_room, 0, (2 * number - l->code_room) * sizeof *grown);
        l->codes = grown;
        l->code_room = 2 * number;
    }
    code->number = number;
    code->users++;
    l->codes[number] = (struct leader_code){.code = code, .numbers = kernel_reach_numbers(&code->bundle)};
    return &l->codes[number];
}

void leader_unload(struct leader *l, struct leader_code *c)
{
    if (!c->code) return;
    if (c->is_known) leader_tell_holders(l, (struct array_letter){LETTER_UNLOAD, .unload = {c->code->number}});
    leader_forget_cuts(l);
    c->code->number = 0;
    array_code_release(c->code);
    *c = (struct leader_code){0};
}

// ---- cuts ----

static void free_cut(struct leader_cut *c)
{
    if (c) array_cut_free(c->cut);
    free(c);
}

void leader_forget_cuts(struct leader *l)
{
    for (uint32_t k = 0; k < LEADER_CUTS; k++) free_cut(l->cuts[k]), l->cuts[k] = NULL;
}

static uint64_t magnitude(double number)
{
    return number < 1 ? 0 : 1 + (uint64_t)(63 - __builtin_clzll((uint64_t)MIN(number, 1e18)));
}

// Arrays of the same size and layout have the same key, so a loop that swaps two has one cut.
static void make_key(const struct cut_order *order, const struct leader_code *code, struct cut_key *key)
{
    const struct array_operation *op = order->op;
    uint64_t *word = key->words;
    *word++ = order->division ? 1 + order->division->axis : 0;
    for (uint32_t place = 0; order->division && place < order->shares->count; place++)
        *word++ = order->division->ends[place];
    *word++ = (uint64_t)(code ? op->code->number : 0) << 32 | op->flags << 8 | op->kind;
    *word++ =
        (uint64_t)order->passes << 32 | magnitude((double)order->spare) << 8 | (magnitude(order->block_bytes) + 2) / 3;
    for (int axis = 0; axis < 3; axis++) *word++ = code ? op->over[axis] : op->size;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        uint32_t alias = 0;
        while (op->operands[alias].array != o->array) alias++;
        *word++ = o->array ? alias + 1 : 0;
        *word++ = o->array || (code && code->numbers >> i & 1) ? o->number : 0;
        if (!o->array) continue;
        *word++ = o->array->memory.size;
        word = (uint64_t *)memcpy(word, &order->layouts[i], sizeof *order->layouts) + sizeof *order->layouts / 8;
    }
    key->count = (uint32_t)(word - key->words);
}

static bool has_key(const struct leader_cut *c, const struct cut_key *key)
{
    return c->key.count == key->count && memcmp(c->key.words, key->words, key->count * sizeof *key->words) == 0;
}

static struct leader_cut *make_cut(struct cut_order *order, struct leader_code *code, const struct cut_key *key)
{
    struct leader_cut *c = malloc(sizeof *c);
    if (!c) return NULL;
    const bool searches = !code || ++code->cuts <= SEARCHES_FIRST || !(code->cuts & (code->cuts - 1));
    if (!searches) order->choice = code->choice;
    *c = (struct leader_cut){array_cut_make(order), *key};
    if (!c->cut) return free(c), NULL;
    if (code && c->cut->choice.is_made) code->choice = c->cut->choice;
    return c;
}

struct cut_terms leader_cut_terms(const struct leader *l)
{
    return (struct cut_terms){l->spread.holders[l->spread.plan.holders[0]].bytes_per_ns, l->has_gpus};
}

// NULL: no memory.
static const struct array_cut *find_cut(struct leader *l, const struct array_operation *op, struct leader_code *code)
{
    const bool is_traced = l->audit.dispute;
    const struct cut_terms terms = is_traced ? leader_traced_terms(l) : leader_cut_terms(l);
    struct cut_order order = {.op = op, .shares = &l->shares, .spare = l->spare, .needs_ranges = terms.needs_ranges};
    struct cut_key key;
    uint32_t k = 0;
    if (code) order.passes = code->passes;
    if (leader_repeats_shares(l)) order.division = op->division;
    if (code) order.block_bytes = op->code->block_ns * terms.bytes_per_ns;
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array) order.layouts[i] = leader_entry(l, op->operands[i].array)->layout;
    make_key(&order, code, &key);
    while (k + 1 < LEADER_CUTS && l->cuts[k] && !has_key(l->cuts[k], &key)) k++;
    struct leader_cut *c = l->cuts[k];
    if (!c || !has_key(c, &key) || c->cut->need > l->spare) {
        if (!(c = make_cut(&order, is_traced ? NULL : code, &key))) return l->has_failed = true, NULL;
        free_cut(l->cuts[k]);
    }
    memmove((void *)(l->cuts + 1), (void *)l->cuts, k * sizeof(void *));
    l->cuts[0] = c;
    return c->cut;
}

// ---- layouts ----

static bool has_current_copy(const struct leader_entry *e, uint64_t digest)
{
    for (uint32_t k = 0; k < e->copy_count; k++)
        if (e->copies[k].digest == digest) return e->copies[k].is_current;
    return false;
}

// An array that launches write follows only their wishes. True: a layout has changed.
static bool grant_wishes(struct leader *l, const struct array_operation *op, const struct array_cut *cut,
                         bool of_loaded)
{
    bool has_moved = false;
    for (uint32_t i = 0; i < op->count && !l->audit.dispute; i++) {
        const struct cut_operand *o = &cut->operands[i];
        struct leader_entry *e = leader_entry(l, op->operands[i].array);
        const bool computes = op->code && op->written >> i & 1;
        if (!o->waste || (e->is_computed && !computes) || (!computes && has_current_copy(e, o->digest))) continue;
        // Each holder would have to read all pieces of a checkpoint that has another period.
        const bool is_free = e->state == ENTRY_UNLOADED && (!e->pieces || o->wish.period == e->layout.period);
        if (of_loaded ? (e->waste += o->waste) >> MIN(e->moves, 40) < o->move : !is_free) continue;
        has_moved |= leader_move(l, e, &o->wish);
        e->moves += of_loaded;
        e->waste = 0;
    }
    return has_moved;
}

// A chunk that a holder owns in part is fetched before each launch, so there must be few.
static bool suits_traps(struct leader *l, struct leader_entry *e)
{
    const uint64_t size = e->array->memory.size, chunk = MAX(size / TRAPPED_CHUNKS, ARRAY_PAGE);
    const struct array_layout plain = array_layout_plain(size);
    if (!e->layout.period || e->layout.period / l->shares.count >= TRAPPED_RUN_LEAST * chunk) return true;
    e->must_be_plain = true;
    if (!leader_move(l, e, &plain)) leader_replan(l);
    return false;
}

// Returns the entry after `*number` that the operation may use; NULL: there is no more.
static struct leader_entry *next_entry(const struct leader *l, const struct array_operation *op, uint32_t *number)
{
    const bool uses_all = op->flags & MYCEL_CALL_STORED_POINTERS;
    while (*number < (uses_all ? l->entry_room : op->count)) {
        const uint32_t k = (*number)++;
        struct leader_entry *e = uses_all ? l->entries[k] : leader_entry(l, op->operands[k].array);
        for (uint32_t i = 0; e && !uses_all && i < k; i++)
            if (op->operands[i].array == e->array) e = NULL;
        if (e && e->is_open) return e;
    }
    return NULL;
}

// The cut's view of an array, over all operands that alias.
static struct cut_operand use_of(const struct array_operation *op, const struct array_cut *cut,
                                 const struct leader_entry *e)
{
    struct cut_operand use = {0};
    if (op->flags & MYCEL_CALL_STORED_POINTERS)
        return (struct cut_operand){true, true, 1, .written = {0, e->array->memory.size}};
    for (uint32_t i = 0; i < op->count; i++) {
        if (op->operands[i].array != e->array) continue;
        use.is_trapped = cut->operands[i].is_trapped;
        use.granule = cut->operands[i].granule;
        use.writes_remotely |= cut->operands[i].writes_remotely;
        use.written = array_range_join(use.written, cut->operands[i].written);
    }
    return use;
}

static bool load_arrays(struct leader *l, const struct array_operation *op)
{
    const struct array_operand *o = op->operands;
    const bool replaces = !op->code && op->size == o->array->memory.size && (op->count == 1 || o[1].array != o->array);
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));)
        if (e->array != o->array && !leader_load(l, e, false)) return false;
    return !op->count || !o->array || leader_load(l, leader_entry(l, o->array), replaces);
}

// NULL: it must wait.
static const struct array_cut *prepare_arrays(struct leader *l, const struct array_operation *op,
                                              struct leader_code *code)
{
    const struct array_cut *cut;
    bool is_loaded = true;
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) is_loaded &= e->state != ENTRY_UNLOADED;
    if (!is_loaded && (cut = find_cut(l, op, code))) (void)grant_wishes(l, op, cut, false);
    if (!load_arrays(l, op) || !(cut = find_cut(l, op, code))) return NULL;
    for (bool has_moved = grant_wishes(l, op, cut, true);; has_moved = false) {
        if (has_moved && !(cut = find_cut(l, op, code))) return NULL;
        number = 0;
        for (struct leader_entry *e; !l->is_changing && (e = next_entry(l, op, &number));)
            has_moved |= use_of(op, cut, e).is_trapped && !suits_traps(l, e);
        if (l->is_changing) return NULL;
        if (!has_moved) return cut;
        if (!(cut = find_cut(l, op, code))) return NULL;
    }
}

// ---- instructions ----

static void note_copy(struct leader *l, struct leader_entry *e, const struct cut_operand *o)
{
    uint32_t k = 0;
    while (k < e->copy_count && e->copies[k].digest != o->digest) k++;
    if (k == e->copy_count) {
        const uint64_t more = MIN(o->resident, e->array->memory.size + ARRAY_PAGE - e->copied);
        e->copy_count++;
        e->copied += more;
        l->copied += more;
    }
    e->copies[k].digest = o->digest;
    e->copies[k].is_current = true;
}

// Frees what is in the way of the pass's copies, and of its caches, which get at least half of the memory.
// Returns a bit for each operand whose copies must travel.
static uint32_t make_way(struct leader *l, const struct array_operation *op, const struct array_cut *cut)
{
    uint64_t need = cut->need;
    uint32_t missing = 0, number = 0;
    bool traps = false;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        uint32_t added = 0;
        uint64_t known = 0;
        for (uint32_t i = 0; i < op->count; i++) {
            bool is_new = op->operands[i].array == e->array && cut->operands[i].digest;
            for (uint32_t k = 0; is_new && k < e->copy_count; k++)
                if (e->copies[k].digest == cut->operands[i].digest) is_new = false, known += cut->operands[i].resident;
            added += is_new;
        }
        traps |= use_of(op, cut, e).is_trapped;
        if (cut->passes > 1 || use_of(op, cut, e).is_trapped || e->copy_count + added > ENTRY_COPIES)
            leader_release_copies(l, e);
        else
            need -= MIN(need, known);
    }
    if (l->copied + need > (traps ? l->spare / 2 : l->spare)) leader_release_all_copies(l), need = cut->need;
    leader_make_room(l, need);
    for (uint32_t i = 0; i < op->count; i++) {
        const struct cut_operand *o = &cut->operands[i];
        struct leader_entry *e = leader_entry(l, op->operands[i].array);
        if (!e || (cut->passes == 1 && (!o->digest || has_current_copy(e, o->digest)))) continue;
        missing |= 1u << i;
        if (e->copy_count < ENTRY_COPIES) note_copy(l, e, o);
    }
    return missing;
}

static void send_transfer(struct leader *l, const struct array_operation *op, const struct array_cut *cut,
                          const struct cut_transfer *t)
{
    const uint32_t array = op->operands[t->operand].array->number, granule = cut->operands[t->operand].granule;
    struct leader_post *user = leader_holder(l, t->user), *owner = leader_holder(l, t->owner);
    if (t->is_patch) {
        leader_tell(l, user,
                    (struct array_letter){LETTER_TWIN, .twin = {array, t->owner, granule, t->is_contested, t->span}});
        leader_tell(l, owner, (struct array_letter){LETTER_AWAIT, .await = {t->user}});
    } else {
        leader_tell(l, owner, (struct array_letter){LETTER_SEND, .send = {array, t->user, t->span}});
        leader_tell(l, user, (struct array_letter){LETTER_TAKE, .take = {array, t->owner, t->span}});
    }
}

static void send_pass(struct leader *l, const struct array_operation *op, const struct array_cut *cut, uint32_t pass,
                      size_t *next)
{
    const uint32_t missing = make_way(l, op, cut);
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct cut_operand use = use_of(op, cut, e);
        const uint32_t granule = use.writes_remotely ? use.granule : 0;
        if (use.is_trapped)
            leader_tell_holders(l, (struct array_letter){LETTER_TRAP, .trap = {e->array->number, e->version, granule}});
    }
    while (*next < cut->transfer_count && cut->transfers[*next].pass == pass) {
        const struct cut_transfer *t = &cut->transfers[(*next)++];
        if (t->is_patch || missing >> t->operand & 1) send_transfer(l, op, cut, t);
    }
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct cut_share *s = &cut->shares[(size_t)pass * l->shares.count + place];
        leader_tell(l, leader_holder(l, place),
                    (struct array_letter){
                        LETTER_RUN,
                        .run = {l->steps + 1, s->first, s->count, s->length, s->period, s->inner, s->inner_count},
                        .bytes = {l->run.data, l->run.size}});
    }
    number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct kernel_range written = use_of(op, cut, e).written;
        if (written.end) leader_note_write(l, e, written, op->serial);
    }
}

static void send_cut(struct leader *l, const struct array_operation *op, const struct array_cut *cut)
{
    size_t transfer = 0;
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));)
        if (use_of(op, cut, e).written.end) leader_await_readers(l, e);
    for (uint32_t pass = 0; pass < cut->passes; pass++) send_pass(l, op, cut, pass, &transfer);
    number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct cut_operand use = use_of(op, cut, e);
        if (use.is_trapped && !use.writes_remotely) e->trapped_step = l->steps + 1;  // patches end with a meeting
        e->is_computed |= op->code && use.written.end;
    }
}

static bool may_write(const struct array_operation *op, const struct leader_entry *e)
{
    bool writes = op->flags & MYCEL_CALL_STORED_POINTERS;
    for (uint32_t i = 0; i < op->count; i++) writes |= op->operands[i].array == e->array && op->written >> i & 1;
    return writes;
}

// One holder has all bytes, so nothing needs to be cut.
static void send_whole(struct leader *l, const struct array_operation *op)
{
    uint32_t number = 0;
    leader_tell_holders(
        l, (struct array_letter){LETTER_RUN, .run = {.step = l->steps + 1, .count = op->code ? op->blocks : op->size},
                                 .bytes = {l->run.data, l->run.size}});
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const uint64_t begin = op->code ? 0 : op->operands->number, size = op->code ? e->array->memory.size : op->size;
        if (may_write(op, e)) leader_note_write(l, e, (struct kernel_range){begin, begin + size}, op->serial);
    }
}

bool leader_send_run(struct leader *l, struct array_operation *op)
{
    struct leader_code *code = op->code ? entry_of_code(l, op->code) : NULL;
    const struct array_cut *cut = NULL;
    uint32_t number = 0;
    l->has_failed |= op->code && !code;
    if (l->has_failed || (l->shares.count == 1 ? !load_arrays(l, op) : !(cut = prepare_arrays(l, op, code))))
        return false;
    if (!leader_admit_work(l, op, cut)) return false;
    if (!array_run_write(&l->run, op)) return l->has_failed = true, false;
    if (code && !code->is_known)
        leader_tell_holders(l,
                            (struct array_letter){LETTER_CODE, .code = {op->code->number}, .bytes = op->code->bytes});
    if (code) code->is_known = true;
    if (cut)
        send_cut(l, op, cut);
    else
        send_whole(l, op);
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        e->used_serial = MAX(e->used_serial, op->serial);
        if (l->audit.rate && may_write(op, e)) leader_note_result(l, e);
    }
    if (!op->has_totals) return true;
    const uint64_t key = l->audit.rate && cut ? op->serial + 1 : 0;
    leader_tell_holders(l, (struct array_letter){LETTER_GATHER, .gather = {l->steps + 1, key}});
    for (uint32_t place = 0; place < l->shares.count; place++) op->answers += leader_holder(l, place)->tells_totals;
    return true;
}
