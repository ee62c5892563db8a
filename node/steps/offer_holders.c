// The holders of a collection of offers (offers.h). They are fixed when a program opens it, each with the version of
// its files, in the order of their names. Errors name the holder.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "gossip/gossip.h"
#include "node/control/app.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/steps/stepping.h"
#include "client/refusal.h"

enum { ID_DIGITS_LEAST = 8 };

// An OFFERS_OPEN while its inquiry runs.
struct opening {
    uint64_t app, call;
    uint32_t collection, count;  // of the members that the program names
    bool allows_missing;
    char name[OFFER_NAME_SIZE];
    struct core_id members[OFFER_HOLDERS_MAX];
};

struct candidate {
    char name[64];
    struct core_id id;
    const char *missing;
    uint64_t bytes, version;
};

struct holders *holders_hold(struct holders *h)
{
    if (h) h->users++;
    return h;
}

void holders_release(struct holders *h)
{
    if (h && !--h->users) free(h);
}

static bool is_among(const struct core_id *ids, uint32_t count, const struct core_id *member)
{
    for (uint32_t i = 0; i < count; i++)
        if (id_equal(&ids[i], member)) return true;
    return false;
}

bool holders_have(const struct holders *h, const struct core_id *member)
{
    return is_among(h->ids, h->count, member);
}

static enum mycel_error error_of(const char *why)
{
    const enum task_refusal refusal = refusal_of(why);
    if (refusal == REFUSAL_OFFER_CHANGED) return MYCEL_MISMATCH;
    return refusal == REFUSAL_SILENT ? MYCEL_MEMBER_LOST : MYCEL_REFUSED;
}

// ---- opening ----

// False: the member has nothing to do with the collection.
static bool examine(const struct stepping *all, uint64_t inquiry, const struct opening *o,
                    const struct gossip_member *m, struct candidate *c)
{
    struct offer_list list;
    if (o->count && !is_among(o->members, o->count, &m->id)) return false;
    const bool answered = inquiry_result(all, inquiry, &m->id, &list);
    const struct offer_row *row = list.of;
    while (row < list.of + list.count && strcmp(row->name, o->name) != 0) row++;
    const bool offers = row < list.of + list.count;
    *c = (struct candidate){.id = m->id,
                            .missing = answered ? "doesn't offer it to you" : offer_state_why(OFFER_ABSENT)};
    if (offers) *c = (struct candidate){"", m->id, offer_state_why(row->state), row->bytes, row->version};
    member_name(all->parts->protocol->peer, &m->id, c->name);
    return offers || o->count;
}

static int by_name(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    return strcmp(x->name, y->name) ? strcmp(x->name, y->name) : id_compare(&x->id, &y->id);
}

// False: the call has failed.
static bool judge(struct app *app, const struct opening *o, const struct candidate *found, uint32_t count)
{
    char text[OFFER_TEXT_SIZE] = "";
    const struct candidate *first = NULL;
    uint32_t missing = 0;
    for (const struct candidate *c = found; c < found + count; c++) {
        const size_t used = strlen(text);
        if (c->missing)
            snprintf(text + used, sizeof text - used, "%s%s %s", missing++ ? "; " : "", c->name, c->missing);
        if (c->missing && !first) first = c;
    }
    text_mend(text);
    if (!count) {
        app_fail(app, o->call, MYCEL_NOT_FOUND, "no member offers '%s' to you; 'mycel data ls --all' lists the offers",
                 o->name);
    } else if (count > OFFER_HOLDERS_MAX) {
        app_fail(app, o->call, MYCEL_LIMIT, "more than %d members offer '%s': name some", OFFER_HOLDERS_MAX, o->name);
    } else if (first && (!o->allows_missing || missing == count)) {
        app_fail(app, o->call, error_of(first->missing), "'%s' is incomplete: %s", o->name, text);
    } else {
        return true;
    }
    return false;
}

static void finish_opening(struct stepping *all, uint64_t inquiry, void *context)
{
    const struct opening *o = context;
    const struct gossip *g = peer_gossip(all->parts->protocol->peer);
    struct app *app = app_find(all->parts->control, o->app);
    struct candidate found[OFFER_HOLDERS_MAX + 1];
    uint32_t count = 0;
    for (uint32_t i = 0; app && i < gossip_member_count(g) && count <= OFFER_HOLDERS_MAX; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        count += examine(all, inquiry, o, &m, &found[count]);
    }
    qsort(found, count, sizeof *found, by_name);
    if (!app || !judge(app, o, found, count)) return;
    struct holders *h = calloc(1, sizeof *h);
    for (const struct candidate *c = found; h && c < found + count; c++) {
        const char *missing = c->missing ? c->missing : "";
        struct client_frame f = {.type = FRAME_HOLDER, .error = FRAME_MORE, .call = o->call};
        f.holder = (struct frame_holder){.name = {(const uint8_t *)c->name, strlen(c->name)},
                                         .missing = {(const uint8_t *)missing, strlen(missing)},
                                         .shard = h->count,
                                         .bytes = c->bytes,
                                         .version = c->version};
        memcpy(f.holder.member.bytes, c->id.bytes, CORE_ID_SIZE);
        app_send(app, &f);
        if (c->missing) continue;
        h->ids[h->count] = h->present[h->count] = c->id;
        h->versions[h->count++] = c->version;
    }
    if (h) {
        h->users = 1;
        h->allows_missing = o->allows_missing;
        memcpy(h->name, o->name, sizeof h->name);
    }
    callers_add_offers(all, app, o->call, o->collection, h);
    holders_release(h);
}

// Adds the one member that the word names. False: the call has failed.
static bool add_member(const struct stepping *all, struct app *app, struct opening *o, char *word)
{
    const struct peer *peer = all->parts->protocol->peer;
    uint32_t bearers = 0;
    for (uint32_t i = 0; i < gossip_member_count(peer_gossip(peer)) && o->count < OFFER_HOLDERS_MAX; i++) {
        struct gossip_member m;
        char name[64];
        gossip_member_at(peer_gossip(peer), i, &m);
        const bool is_id = strlen(word) >= ID_DIGITS_LEAST && digits_begin(word, m.id.bytes, CORE_ID_SIZE);
        if (!is_id && strcmp(member_name(peer, &m.id, name), word) != 0) continue;
        o->members[o->count] = m.id;
        bearers++;
    }
    text_mend(word);
    if (o->count == OFFER_HOLDERS_MAX)
        app_fail(app, o->call, MYCEL_LIMIT, "a collection of offers has at most %d holders", OFFER_HOLDERS_MAX);
    else if (bearers > 1)
        app_fail(app, o->call, MYCEL_USAGE, "%u members are called '%s': give the holder's id", bearers, word);
    else if (!bearers)
        app_fail(app, o->call, MYCEL_NOT_FOUND, "member '%s' not found; 'mycel peers' lists them", word);
    o->count += bearers == 1;
    return bearers == 1;
}

void holders_open(void *stepping, struct app *app, const struct client_frame *f)
{
    const struct frame_offers_open *asked = &f->offers_open;
    struct opening o = {.app = app->serial,
                        .call = f->call,
                        .collection = asked->collection,
                        .allows_missing = asked->flags & FRAME_OFFERS_ALLOW_MISSING};
    char words[FRAME_TEXT_LIMIT + 1] = "", *rest;
    if (!offer_name_take(asked->name, o.name)) {
        app_fail(app, f->call, MYCEL_USAGE, "invalid name of an offer: expected 1 to 31 letters, digits, '-' or '_'");
        return;
    }
    if (asked->holders.size) memcpy(words, asked->holders.data, asked->holders.size);
    for (char *word = strtok_r(words, ",", &rest); word; word = strtok_r(NULL, ",", &rest))
        if (!add_member(stepping, app, &o, word)) return;
    struct opening *kept = malloc(sizeof *kept);
    if (kept) *kept = o;
    if (!inquiry_begin(stepping, o.members, o.count, finish_opening, kept))
        app_fail(app, f->call, MYCEL_NO_MEMORY, "the peer is out of memory for steps");
}

// ---- steps ----

const char *holders_pin(const struct holders *h, struct steps_step *step)
{
    for (uint32_t i = 0; step->only && i < h->count; i++)
        if (!is_among(step->only, step->only_count, &h->ids[i])) return "a holder isn't among the step's members";
    step->only = h->present;
    step->only_count = step->shards = h->count;
    step->pinned = true;
    step->partial = h->allows_missing;
    return NULL;
}

void holders_why(const struct steps_effect *e, char why[STEPS_WHY_SIZE])
{
    const int size = e->bytes.size < STEPS_WHY_SIZE ? (int)e->bytes.size : STEPS_WHY_SIZE - 1;
    const bool is_lost = e->outcome == STEPS_LOST;
    snprintf(why, STEPS_WHY_SIZE, "%s%s%.*s", is_lost ? offer_state_why(OFFER_ABSENT) : "", is_lost && size ? ": " : "",
             size, size ? (const char *)e->bytes.data : "");
    text_mend(why);
    if (e->outcome == STEPS_FULL) snprintf(why, STEPS_WHY_SIZE, "lacks the memory");
    if (!why[0] || !text_is_plain(why, strlen(why))) snprintf(why, STEPS_WHY_SIZE, "refuses");
    // Its terms speak of lending once no offer names this peer.
    const enum task_refusal refusal = refusal_of(why);
    if (refusal == REFUSAL_LENDS_NOTHING || refusal == REFUSAL_LENDS_TO_OTHERS)
        snprintf(why, STEPS_WHY_SIZE, "doesn't offer it to you");
}

enum mycel_error holders_explain(const struct stepping *all, const struct holders *h, const struct steps_effect *e,
                                 char text[OFFER_TEXT_SIZE])
{
    char why[STEPS_WHY_SIZE], name[64];
    holders_why(e, why);
    if (e->outcome == STEPS_CHANGED)
        snprintf(why, sizeof why, "has made its shard again, with other bytes: a loader must give the same each time");
    snprintf(text, OFFER_TEXT_SIZE, "'%s' is incomplete: %s %s", h->name,
             member_name(all->parts->protocol->peer, &e->member, name), why);
    return e->outcome == STEPS_CHANGED ? MYCEL_MISMATCH : e->outcome == STEPS_FULL ? MYCEL_LIMIT : error_of(why);
}
