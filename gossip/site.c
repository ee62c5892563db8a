#include "gossip/site.h"

#include <string.h>

#include "core/check.h"
#include "gossip/level.h"

enum {
    CLASS_LAN = 1,
    CLASS_TIGHT = 2,
    CLASS_WIDEST = 5,
    CLASS_SHIFT = 28,
    TIGHT_US = 4000,  // radius of CLASS_TIGHT, and least width of a gap
    CLOSE_US = 3200,  // a floor that needs no further round trips
    LAN_US = 10000,   // a LAN that is slower than a bad WLAN is a tunnel
    GAP_TIMES = 4,
    WINDOW = 16,     // round trips
    KNOWN = 8,       // round trips before a floor counts
    PINGS = 12,      // to get so many
    CONFIRMED = 32,  // late round trips in a row, before a gap can found a site
    PING_MS = 200,
    ANSWER_MS = 1000,  // for a dial, or a first ping
    TICK_MS = 1000,
    WIDER_MS = 10000,  // wait before founding, for each class above CLASS_TIGHT: a nearer member may turn up
    RECENT_MS = 15000,
    SURE_MS = 30000,
    DOUBT_MS = 180000,
    DOUBTS_MAX = 8,
    FRESH_MAX_MS = 3600000,
    VISIT_MS = 300000,
    VISITS_AT_ONCE = 3,
    SCAN = 256,  // members looked at for a visit, ..
    CHOICE = 8,  // .. and candidates among which coordinates choose
};

static const char prefix[] = "found:", digits[] = "0123456789abcdef";

// ---- labels ----

size_t site_label(const struct site_finder *f, uint8_t out[SITE_LABEL_SIZE])
{
    memcpy(out, prefix, sizeof prefix - 1);
    for (uint32_t i = 0; i < 8; i++) out[SITE_LABEL_SIZE - 1 - i] = (uint8_t)digits[f->site >> 4 * i & 15];
    return f->site ? SITE_LABEL_SIZE : 0;
}

uint32_t site_number_of(struct slice label)
{
    uint32_t number = 0;
    if (label.size != SITE_LABEL_SIZE || memcmp(label.data, prefix, sizeof prefix - 1) != 0) return 0;
    for (size_t i = sizeof prefix - 1; i < label.size; i++) {
        const char *digit = memchr(digits, label.data[i], 16);
        if (!digit) return 0;
        number = number << 4 | (uint32_t)(digit - digits);
    }
    return number >> CLASS_SHIFT >= CLASS_LAN && number >> CLASS_SHIFT <= CLASS_WIDEST ? number : 0;
}

static uint32_t radius_us(uint32_t class)
{
    check(class >= CLASS_LAN && class <= CLASS_WIDEST);
    return class == CLASS_LAN ? 0 : (uint32_t)TIGHT_US << (class - CLASS_TIGHT);
}

static bool is_there(const struct member *m)
{
    return m && (members_state(m) == GOSSIP_ALIVE || members_state(m) == GOSSIP_SUSPECT);
}

static bool is_foreign(const struct member_record *r)
{
    return r->site.size && !site_number_of(r->site);
}

static bool is_larger(const struct site_finder *f, uint32_t site, uint32_t than)
{
    int64_t lead = 0;
    for (uint32_t i = 0; i < f->members->count && than; i++) {
        const struct member *m = members_at(f->members, i);
        const uint32_t its = is_there(m) ? site_number_of(m->record->site) : 0;
        lead += (its == site) - (its == than);
    }
    return !than || lead > 0 || (lead == 0 && site < than);
}

// ---- distances ----

static uint32_t counted_us(const struct site_sample *s, uint32_t rtt_us)
{
    return rtt_us != UINT32_MAX && (s->same_host || (s->lan && rtt_us <= LAN_US)) ? 0 : rtt_us;
}

static uint32_t distance_us(const struct site_sample *s)
{
    return counted_us(s, s->floor_us[0] < s->floor_us[1] ? s->floor_us[0] : s->floor_us[1]);
}

static uint32_t latest_us(const struct site_sample *s)
{
    uint32_t least = UINT32_MAX;
    for (uint32_t i = 0; i < SITE_LATEST; i++)
        if (s->latest_us[i] < least) least = s->latest_us[i];
    return counted_us(s, least);
}

static bool is_known(const struct site_sample *s)
{
    return s->count >= KNOWN || distance_us(s) <= CLOSE_US;
}

static bool is_on_lan(const struct site_finder *f, const struct core_id *id)
{
    const struct gossip_callbacks *c = &f->options->callbacks;
    return c->on_lan && c->on_lan(c->context, id);
}

static struct site_sample *find_sample(struct site_finder *f, const struct core_id *id)
{
    for (uint32_t i = 0; i < f->count; i++)
        if (id_equal(&f->samples[i].id, id)) return &f->samples[i];
    return NULL;
}

// In a full table the oldest sample makes room, that of a close member last.
static struct site_sample *add_sample(struct site_finder *f, const struct core_id *id, uint64_t now_ms)
{
    struct site_sample *s = f->count < SITE_SAMPLES ? &f->samples[f->count++] : NULL;
    const bool full = !s;
    uint64_t oldest = UINT64_MAX;
    for (uint32_t i = 0; i < SITE_SAMPLES && full; i++) {
        const struct site_sample *other = &f->samples[i];
        const uint64_t kept_ms = other->last_ms + (other->dialed || distance_us(other) <= CLOSE_US ? FRESH_MAX_MS : 0);
        if (kept_ms >= oldest) continue;
        oldest = kept_ms;
        s = &f->samples[i];
    }
    check(s);
    *s = (struct site_sample){.id = *id,
                              .floor_us = {UINT32_MAX, UINT32_MAX},
                              .goal = KNOWN,
                              .pings = PINGS,
                              .first_ms = now_ms,
                              .last_ms = now_ms};
    memset(s->latest_us, 0xff, sizeof s->latest_us);
    return s;
}

void site_measured(struct site_finder *f, const struct core_id *id, uint32_t rtt_us, uint64_t now_ms)
{
    if (f->tick_ms == UINT64_MAX) return;
    struct site_sample *s = find_sample(f, id);
    if (!s) s = add_sample(f, id, now_ms);
    if (s->count++ % WINDOW == 0) {
        s->floor_us[1] = s->floor_us[0];
        s->floor_us[0] = UINT32_MAX;
        s->lan = is_on_lan(f, id);
    }
    s->late = counted_us(s, rtt_us) > CLOSE_US ? s->late + 1 : 0;
    if (rtt_us < s->floor_us[0]) s->floor_us[0] = rtt_us;
    if (now_ms >= s->last_ms + RECENT_MS) memset(s->latest_us, 0xff, sizeof s->latest_us);
    s->latest_us[s->count % SITE_LATEST] = rtt_us;
    if (s->count == 1) s->ping_ms = now_ms;
    s->last_ms = now_ms;
}

void site_moved(struct site_finder *f, uint64_t now_ms)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < f->count; i++)
        if (f->samples[i].dialed) f->samples[kept++] = f->samples[i];
    f->count = kept;
    f->since_ms = now_ms;
    f->visits_ms = f->doubts = 0;
}

static void read_records(struct site_finder *f, const struct member_record *own)
{
    for (uint32_t i = f->count; i-- > 0;) {
        struct site_sample *s = &f->samples[i];
        const struct member *m = members_find(f->members, &s->id);
        if (!is_there(m)) {
            *s = f->samples[--f->count];
            continue;
        }
        s->site = site_number_of(m->record->site);
        s->foreign = is_foreign(m->record);
        s->same_host = hash_equal(&m->record->host, &own->host);
        s->hidden = level_hidden(&s->id, m->record->session) || level_hidden(&own->id, own->session);
    }
}

static uint32_t beyond_us(uint32_t edge_us)
{
    return GAP_TIMES * edge_us > edge_us + TIGHT_US ? GAP_TIMES * edge_us : edge_us + TIGHT_US;
}

// The least known distance of a member on another host that is at least `from_us`; UINT32_MAX: there is none.
static uint32_t next_us(const struct site_finder *f, uint32_t from_us)
{
    uint32_t least = UINT32_MAX;
    for (uint32_t i = 0; i < f->count; i++) {
        const struct site_sample *s = &f->samples[i];
        const uint32_t us = distance_us(s);
        if (is_known(s) && !s->same_host && us >= from_us && us < least) least = us;
    }
    return least;
}

static bool has_hiding_router(const struct site_finder *f)
{
    for (uint32_t i = 0; i < f->count; i++)
        if (f->samples[i].count && f->samples[i].hidden && distance_us(&f->samples[i])) return true;
    return false;
}

static bool is_behind_gap(const struct site_finder *f, const struct site_sample *s)
{
    return is_known(s) && distance_us(s) > f->edge_us;
}

// A class has a quarter to spare beyond the edge.
static void find_gap(struct site_finder *f, uint64_t now_ms)
{
    uint32_t class = has_hiding_router(f) ? CLASS_LAN : 0;
    f->edge_us = UINT32_MAX;
    for (uint32_t edge = next_us(f, 0), next; edge <= radius_us(CLASS_WIDEST) / 5 * 4; edge = next) {
        next = next_us(f, edge + 1);
        if (next == UINT32_MAX || next < beyond_us(edge)) continue;
        f->edge_us = edge;
        for (class = CLASS_TIGHT; radius_us(class) / 5 * 4 < edge;) class ++;
        break;
    }
    f->is_confirmed = false;
    for (const struct site_sample *s = f->samples; s < f->samples + f->count; s++)
        f->is_confirmed |= is_behind_gap(f, s) && s->late >= CONFIRMED;
    if (class != f->class) f->class_ms = now_ms;
    f->class = class;
}

// ---- the choice ----

static bool is_near(const struct site_sample *s)
{
    return s->site && distance_us(s) <= radius_us(s->site >> CLASS_SHIFT);
}

static bool is_within(const struct site_sample *s, uint32_t class, uint64_t now_ms)
{
    return latest_us(s) <= radius_us(class) && now_ms < s->last_ms + RECENT_MS;
}

static bool is_far(const struct site_finder *f, const struct site_sample *s)
{
    if (!s->site || !is_known(s)) return false;
    const uint32_t us = distance_us(s);
    return us > 2 * radius_us(s->site >> CLASS_SHIFT) || (f->edge_us != UINT32_MAX && us > 2 * beyond_us(f->edge_us));
}

struct bearers {
    bool near, far, surely_far;
};

static struct bearers bearers_of(const struct site_finder *f, uint32_t site, uint64_t now_ms)
{
    struct bearers b = {0};
    for (uint32_t i = 0; i < f->count; i++) {
        const struct site_sample *s = &f->samples[i];
        if (s->site != site) continue;
        const bool far = is_far(f, s);
        b.near |= is_near(s) && !far;
        b.far |= far;
        b.surely_far |=
            far && s->count >= WINDOW && s->last_ms >= s->first_ms + SURE_MS && now_ms < s->last_ms + 2 * SURE_MS;
    }
    return b;
}

// A member that has moved away has no near bearer, so it leaves before the others lose patience.
static bool leaves(struct site_finder *f, uint64_t now_ms)
{
    const struct bearers b = bearers_of(f, f->site, now_ms);
    const uint64_t patience_ms = (uint64_t)DOUBT_MS << f->doubts;
    if (!b.surely_far) {
        f->doubt_ms = 0;
        return false;
    }
    if (!f->doubt_ms) f->doubt_ms = now_ms + patience_ms + rng_below(&f->rng, patience_ms);
    if (b.near && now_ms < f->doubt_ms) return false;
    f->doubts += f->doubts < DOUBTS_MAX;
    return true;
}

// By its floor, the member bears a label that fits, and that is larger than `than`.
static bool offers(const struct site_finder *f, const struct site_sample *s, uint32_t than, uint64_t now_ms)
{
    return s->site != than && is_near(s) && !bearers_of(f, s->site, now_ms).far && is_larger(f, s->site, than);
}

// By its floor, the member is one with which this peer can found a site.
static bool is_mate(const struct site_finder *f, const struct site_sample *s, uint64_t now_ms)
{
    const uint32_t wider = f->class > CLASS_TIGHT ? f->class - CLASS_TIGHT : 0;
    if (f->site || !f->class || now_ms < f->class_ms + (uint64_t)wider * WIDER_MS) return false;
    if (f->class != CLASS_LAN && !f->is_confirmed) return false;
    if (s->foreign || s->same_host || distance_us(s) > (f->class == CLASS_LAN ? 0 : f->edge_us)) return false;
    return !s->site || bearers_of(f, s->site, now_ms).far;
}

static uint32_t best_fit(const struct site_finder *f, uint64_t now_ms)
{
    uint32_t best = f->site;
    for (uint32_t i = 0; i < f->count; i++) {
        const struct site_sample *s = &f->samples[i];
        if (offers(f, s, best, now_ms) && is_within(s, s->site >> CLASS_SHIFT, now_ms)) best = s->site;
    }
    return best;
}

static uint32_t found(struct site_finder *f, uint64_t now_ms)
{
    for (uint32_t i = 0; i < f->count; i++)
        if (is_mate(f, &f->samples[i], now_ms) && is_within(&f->samples[i], f->class, now_ms))
            return f->class << CLASS_SHIFT | (uint32_t)rng_below(&f->rng, 1u << CLASS_SHIFT);
    return 0;
}

// ---- measuring ----

// A measurement is trusted three times as long as this peer had been in its place when it was made.
static bool is_fresh(const struct site_finder *f, const struct site_sample *s, uint64_t now_ms)
{
    const uint64_t age_ms = now_ms - s->last_ms, stay_ms = s->last_ms > f->since_ms ? s->last_ms - f->since_ms : 0;
    return age_ms < SURE_MS || (age_ms < 3 * stay_ms && age_ms < FRESH_MAX_MS);
}

static bool is_reachable(const struct site_finder *f, const struct member_record *r)
{
    if (link_table_find(f->links, &r->id)) return true;
    return r->addresses.size && (!level_hidden(&r->id, r->session) || is_on_lan(f, &r->id));
}

static bool is_candidate(const struct site_finder *f, const struct member *m, bool searches, uint64_t now_ms)
{
    const struct member_record *r = m->record;
    const uint32_t site = site_number_of(r->site);
    if ((!site && !searches) || members_state(m) != GOSSIP_ALIVE || id_equal(&r->id, &f->members->self)) return false;
    for (uint32_t i = 0; i < f->count; i++) {
        const struct site_sample *s = &f->samples[i];
        const bool tells = id_equal(&s->id, &r->id) || (site && s->site == site && s->count);
        if (tells && is_fresh(f, s, now_ms)) return false;
    }
    return !is_foreign(r) && is_reachable(f, r);
}

// Would a new measurement change this peer's label? So may that of a far bearer of it, or of a label with near ones.
static bool is_outdated(const struct site_finder *f, const struct site_sample *s, uint64_t now_ms)
{
    if (now_ms < s->last_ms + RECENT_MS) return false;
    if (offers(f, s, f->site, now_ms) || is_mate(f, s, now_ms)) return true;
    return now_ms >= s->last_ms + SURE_MS && is_far(f, s) &&
           (s->site == f->site || bearers_of(f, s->site, now_ms).near);
}

// First a member whose measurement is outdated. Else the nearest of a few candidates.
static const struct member_record *choose_visit(struct site_finder *f, uint64_t now_ms)
{
    for (uint32_t i = 0; i < f->count; i++) {
        const struct member_record *r = members_find(f->members, &f->samples[i].id)->record;
        if (is_outdated(f, &f->samples[i], now_ms) && is_reachable(f, r)) return r;
    }
    const bool searches = !f->site && (next_us(f, TIGHT_US) != UINT32_MAX || has_hiding_router(f));
    const struct coordinates_point own = coordinates_rounded(f->coordinates);
    const uint32_t count = f->members->count, first = (uint32_t)rng_below(&f->rng, count);
    const struct member_record *best = NULL;
    uint64_t best_us = UINT64_MAX;
    for (uint32_t i = 0, seen = 0; i < count && i < SCAN && seen < CHOICE; i++) {
        const struct member *m = members_at(f->members, (first + i) % count);
        if (!is_candidate(f, m, searches, now_ms)) continue;
        const struct member_record *r = m->record;
        const uint32_t site = site_number_of(r->site);
        const uint64_t us = r->located ? coordinates_distance_us(&own, &r->coordinates) : COORDINATES_MAX_US;
        seen++;
        if (us >= best_us || (site && site != f->site && !is_larger(f, site, f->site))) continue;
        best = r;
        best_us = us;
    }
    return best;
}

static bool visit(struct site_finder *f, uint64_t now_ms, struct outbox *out)
{
    if (f->visits_ms < now_ms) f->visits_ms = now_ms;
    const bool allowed = f->visits_ms + VISIT_MS <= now_ms + (uint64_t)SITE_VISITS * VISIT_MS;
    const struct member_record *r = allowed ? choose_visit(f, now_ms) : NULL;
    if (!r) return false;
    struct site_sample *s = find_sample(f, &r->id);
    if (!s) s = add_sample(f, &r->id, now_ms);
    memset(s->latest_us, 0xff, sizeof s->latest_us);
    s->goal = s->count + KNOWN;
    s->pings = PINGS;
    s->last_ms = now_ms;
    s->ping_ms = now_ms + PING_MS;
    f->visits_ms += VISIT_MS;
    if (link_table_find(f->links, &r->id)) return true;
    s->dialed = true;
    outbox_dial(out, &r->id, r->addresses);
    return true;
}

// True: the member is still being measured. The nonce is even, since an odd one claims to be a neighbour's.
static bool ping(struct site_finder *f, struct site_sample *s, uint64_t now_ms, struct outbox *out)
{
    const struct link *link = link_table_find(f->links, &s->id);
    if (latest_us(s) <= CLOSE_US || s->count >= s->goal || (!link && !s->dialed)) s->pings = 0;
    const bool confirms = !f->site && !f->is_confirmed && is_behind_gap(f, s) && now_ms < s->last_ms + RECENT_MS;
    if (confirms && link && !s->pings) s->pings = 1;
    if (!s->pings) {
        if (s->dialed && link && !link->neighbor) outbox_hangup(out, &s->id);
        s->dialed = false;
        return false;
    }
    if (now_ms < s->ping_ms) return true;
    struct message m = {.type = MESSAGE_PING};
    m.ping.nonce = rng_u64(&f->rng) << 2 | 2;
    if (link) outbox_send(out, &s->id, &m);
    s->pings--;
    s->ping_ms = now_ms + (link && s->count ? PING_MS / 2 + distance_us(s) / 500 : ANSWER_MS);
    return true;
}

void site_finder_open(struct site_finder *f, bool finds, const struct gossip_options *options, struct link_table *links,
                      const struct members *members, const struct coordinates *coordinates, uint64_t now_ms)
{
    *f = (struct site_finder){.options = options,
                              .links = links,
                              .members = members,
                              .coordinates = coordinates,
                              .rng = rng_from(options->seed, 0x73697465),
                              .since_ms = now_ms,
                              .tick_ms = finds ? now_ms + TICK_MS : UINT64_MAX};
}

bool site_tick(struct site_finder *f, uint64_t now_ms, struct outbox *out)
{
    const uint32_t before = f->site;
    uint32_t busy = 0, dialed = 0;
    read_records(f, members_find(f->members, &f->members->self)->record);
    find_gap(f, now_ms);
    if (f->site && leaves(f, now_ms)) f->site = 0;
    f->site = best_fit(f, now_ms);
    if (!f->site) f->site = found(f, now_ms);
    for (uint32_t i = 0; i < f->count; i++) {
        busy += ping(f, &f->samples[i], now_ms, out);
        dialed += f->samples[i].dialed;
    }
    const bool changed = f->site != before;
    if (changed) f->doubt_ms = 0;
    if (!changed && dialed < VISITS_AT_ONCE) busy += visit(f, now_ms, out);  // sizes count this peer's record, too
    f->tick_ms = now_ms + (busy ? PING_MS : TICK_MS + rng_below(&f->rng, TICK_MS));
    return changed;
}
