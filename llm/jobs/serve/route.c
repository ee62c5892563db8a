#include "llm/jobs/serve/route.h"

#include <string.h>

#include "core/check.h"

enum {
    SPEED_GUESSED = 10000,  // MB a second
    HOP_GUESSED_US = 1000,  // round trip to a member without coordinates
    HOP_MOST_US = 5000000,
    WITHOUT_FILE_NS = 500000000,  // distance penalty for a member that would have to fetch the file first
};

// ---- members ----

// Number of layers that fit into a member's memory. A quarter of it is reserved for the texts' keys and values, or
// space for one long text; this peer also needs the embedding and output tensors.
static uint32_t layers_that_fit(const struct route *r, uint32_t member)
{
    const uint64_t memory = r->members[member].memory, most = memory / 4 * 3, ends = member == 0 ? r->o.ends_bytes : 0;
    const uint64_t some = most > ends ? (most - ends) / r->o.layer_bytes : 0;
    const uint64_t one = memory > ends ? (memory - ends) / (r->o.layer_bytes + r->o.text_bytes) : 0;
    const uint64_t layers = r->o.long_texts && one < some ? one : some;
    return layers < r->o.layers ? (uint32_t)layers : r->o.layers;
}

// The same, but if all members together lack memory, this peer takes the layers that are left.
static uint32_t layers_to_take(const struct route *r, uint32_t member)
{
    return member == 0 && r->crowded ? r->o.layers : layers_that_fit(r, member);
}

// Number of layers that its GPU takes, as llm/model/answer/gpu_place.c decides on that member: a quarter of the memory
// is reserved for texts, or space for one text of maximum length.
static uint32_t gpu_room(const struct route *r, uint32_t member)
{
    const uint64_t memory = r->members[member].gpu_memory, ends = member == 0 ? r->o.ends_bytes : 0;
    const uint64_t fixed = r->o.pass_bytes + ends, left = memory > fixed ? memory - fixed : 0;
    const uint64_t some = memory / 4 * 3 > fixed ? (memory / 4 * 3 - fixed) / r->o.layer_bytes : 0;
    const uint64_t one = left / (r->o.layer_bytes + r->o.text_bytes), layers = some < one ? some : one;
    return layers < r->o.layers ? (uint32_t)layers : r->o.layers;
}

static uint32_t layer_ns(const struct route *r, uint32_t speed)
{
    const uint64_t ns = r->o.layer_bytes * 1000 / speed;
    return ns < UINT32_MAX ? (uint32_t)ns + 1 : UINT32_MAX;
}

static bool usable(const struct route_member *m)
{
    return m->reported && !m->suspected;
}

static uint32_t hop_ns(const void *context, uint32_t a, uint32_t b)
{
    const struct route *r = context;
    const uint32_t from = a == r->member_count ? 0 : a, to = b == r->member_count ? 0 : b;  // the head is this peer
    if (from == to) return 0;
    const struct route_member *m = &r->members[from], *n = &r->members[to];
    uint64_t trip_us = HOP_GUESSED_US;
    if (m->located && n->located) trip_us = coordinates_distance_us(&m->at, &n->at) + 1;
    if (trip_us > HOP_MOST_US) trip_us = HOP_MOST_US;
    return (uint32_t)(trip_us * 500) + (n->has ? 0 : WITHOUT_FILE_NS);
}

static uint32_t write_members(const struct route *r, uint32_t most_layers, struct serve_member *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->member_count; i++) {
        const struct route_member *m = &r->members[i];
        const uint32_t layers = usable(m) ? layers_to_take(r, i) : 0;
        uint32_t speed = m->speed ? m->speed : SPEED_GUESSED;
        if (i == 0 && r->crowded) speed = ROUTE_DISK_SPEED;
        out[count] = (struct serve_member){
            .peer = i, .layers = layers < most_layers ? layers : most_layers, .layer_ns = layer_ns(r, speed)};
        if (m->gpu_speed) {
            out[count].gpu_layers = gpu_room(r, i);
            out[count].gpu_layer_ns = layer_ns(r, m->gpu_speed);
        }
        if (i == 0) out[count].other_work = (uint32_t)(r->o.drawn_bytes * 1000 / r->o.layer_bytes);
        count++;
    }
    return count;
}

// Members are chosen as if all parts were equal if they have room for that, otherwise by their room.
static enum core_err choose_path(struct route *r, uint32_t spread)
{
    struct serve_member members[SERVE_MEMBERS_MAX];
    struct placement_request request = {members, r->member_count, hop_ns, r, r->o.layers, spread};
    write_members(r, spread > 1 ? (r->o.layers + spread - 1) / spread : r->o.layers, members);
    enum core_err err = serve_place(&request, &r->path);
    if (err == CORE_ERR_LIMIT && spread > 1) {
        write_members(r, r->o.layers, members);
        err = serve_place(&request, &r->path);
    }
    // This peer is always on the path.
    if (!err && r->path.count == SERVE_PARTS_MAX && r->path.parts[0].peer != 0) err = CORE_ERR_LIMIT;
    if (err || r->crowded) return err;  // the other members already take all that they can
    write_members(r, r->o.layers, members);
    serve_balance(&request, &r->path);
    return CORE_ERR_OK;
}

// ---- changes of state ----

bool route_passing(const struct route *r)
{
    for (uint32_t i = 0; i < ROUTE_PASSES_MAX; i++)
        if (r->passes[i]) return true;
    return false;
}

// As far as this peer knows, all members of the path are working.
static void note_progress(struct route *r, uint64_t now_ms)
{
    r->since_ms = now_ms;
    for (uint32_t i = 0; i < r->member_count; i++) r->members[i].unanswered_ms = r->members[i].idle_ms = 0;
}

static void set_state(struct route *r, enum route_state state, uint64_t now_ms)
{
    r->state = state;
    memset(r->passes, 0, sizeof r->passes);
    note_progress(r, now_ms);
}

static void ask_member(struct route *r, uint32_t member, enum serve_want want, const struct serve_part *part,
                       uint64_t now_ms)
{
    struct route_member *m = &r->members[member];
    if (!m->unanswered_ms) m->unanswered_ms = now_ms;
    r->o.ask(r->o.context, &m->id, want, r->session, part);
}

static void ask_path(struct route *r, uint64_t now_ms)
{
    r->asked_ms = now_ms;
    for (uint32_t i = 0; i < r->path.count; i++)
        if (r->path.parts[i].peer != 0)
            ask_member(r, r->path.parts[i].peer, SERVE_WANT_LAYERS, &r->path.parts[i], now_ms);
}

static void go_if_ready(struct route *r, uint64_t now_ms)
{
    for (uint32_t i = 0; i < r->path.count; i++)
        if (r->path.parts[i].peer != 0 && r->members[r->path.parts[i].peer].ready != r->session) return;
    set_state(r, ROUTE_READY, now_ms);
    r->patient = true;
    r->spare_ms = now_ms;
}

// Starts a session on the present path, which reads all texts from their beginning.
static void begin_session(struct route *r, uint64_t now_ms)
{
    r->session++;
    set_state(r, ROUTE_LOADING, now_ms);
    ask_path(r, now_ms);
    go_if_ready(r, now_ms);
}

static void drop_unneeded(struct route *r, const struct serve_path *before)
{
    for (uint32_t i = 0; i < before->count; i++) {
        bool needed = before->parts[i].peer == 0;
        for (uint32_t j = 0; j < r->path.count; j++) needed |= r->path.parts[j].peer == before->parts[i].peer;
        if (needed) continue;
        const struct core_id *to = &r->members[before->parts[i].peer].id;
        r->o.ask(r->o.context, to, SERVE_WANT_NOTHING, r->session, &before->parts[i]);
    }
}

// Number of members that could take part.
static uint32_t count_usable(const struct route *r)
{
    uint32_t there = 0;
    for (uint32_t i = 0; i < r->member_count; i++) there += usable(&r->members[i]) && layers_that_fit(r, i) > 0;
    return there;
}

static bool on_path(const struct route *r, uint32_t member)
{
    for (uint32_t i = 0; i < r->path.count; i++)
        if (r->path.parts[i].peer == member) return true;
    return false;
}

// Finds a substitute for a part: the member nearest to the part before it that has the model's file and room for the
// part's layers.
static uint32_t find_substitute(const struct route *r, uint32_t part)
{
    const uint32_t before = part ? r->path.parts[part - 1].peer : 0;
    uint32_t best = r->member_count;
    for (uint32_t i = 1; i < r->member_count; i++) {
        const struct route_member *m = &r->members[i];
        if (!usable(m) || !m->has || on_path(r, i) || layers_that_fit(r, i) < r->path.parts[part].count) continue;
        if (best == r->member_count || hop_ns(r, before, i) < hop_ns(r, before, best)) best = i;
    }
    return best;
}

// Replaces lost members of the path, so that the remaining ones keep their layers. False: there is no substitute for
// one of them.
static bool mend(struct route *r)
{
    const struct serve_path before = r->path;
    for (uint32_t i = 0; i < r->path.count; i++) {
        if (!r->members[r->path.parts[i].peer].suspected) continue;
        const uint32_t other = find_substitute(r, i);
        if (other == r->member_count) {
            r->path = before;
            return false;
        }
        r->path.parts[i].peer = other;
    }
    return r->path.count > 0;
}

static void find_path(struct route *r, uint64_t now_ms)
{
    const struct serve_path before = r->path.count ? r->path : r->before;
    const uint32_t there = count_usable(r), least = r->o.spread > there ? there : r->o.spread;
    const bool was_makeshift = r->makeshift;
    r->makeshift = r->o.spread > there;
    r->crowded = false;
    r->before.count = 0;
    if (r->makeshift && !r->patient) {
        set_state(r, ROUTE_FAILED, now_ms);
        return;
    }
    if ((was_makeshift || !mend(r)) && choose_path(r, least)) {
        r->makeshift = r->crowded = true;
        if (choose_path(r, least)) r->path = (struct serve_path){1, {{0, 0, (uint16_t)r->o.layers}}};
    }
    drop_unneeded(r, &before);
    begin_session(r, now_ms);
}

static uint32_t find_route_member(const struct route *r, const struct core_id *id)
{
    uint32_t i = 1;
    while (i < r->member_count && !id_equal(&r->members[i].id, id)) i++;
    return i;
}

static void look_around(struct route *r, uint64_t now_ms)
{
    struct core_id computed[SERVE_PARTS_MAX];
    const uint32_t count = r->path.count;
    for (uint32_t i = 0; i < count; i++) computed[i] = r->members[r->path.parts[i].peer].id;
    r->path.count = 0;
    r->member_count = r->o.members(r->o.context, r->members);
    check(r->member_count > 0 && r->member_count <= SERVE_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t peer = find_route_member(r, &computed[i]);
        if (peer < r->member_count) r->before.parts[r->before.count++] = (struct serve_part){.peer = peer};
    }
    r->members[0].reported = r->members[0].has = true;
    set_state(r, ROUTE_ASKING, now_ms);
    r->asked_ms = r->memory_asked_ms = now_ms;
    for (uint32_t i = 1; i < r->member_count; i++) ask_member(r, i, SERVE_WANT_MEMORY, NULL, now_ms);
}

static void suspect(struct route *r, uint32_t member, uint64_t now_ms)
{
    r->members[member].suspected = true;
    find_path(r, now_ms);
}

// A pass, or the state that it builds on, was lost on its way to this member. That may happen once or twice; if it
// happens more often, the connection counts as broken.
static void note_lost_pass(struct route *r, uint32_t member, uint64_t now_ms)
{
    if (++r->lost > ROUTE_LOSSES)
        suspect(r, member, now_ms);
    else
        begin_session(r, now_ms);
}

// ---- events ----

void route_open(struct route *r, const struct route_options *options, uint64_t now_ms)
{
    check(options->layers > 0 && options->layers <= SERVE_LAYERS_MAX && options->layer_bytes > 0);
    *r = (struct route){.o = *options, .session = options->session, .patient = options->patient};
    look_around(r, now_ms);
}

void route_close(struct route *r, enum serve_want want)
{
    for (uint32_t i = 1; i < r->member_count; i++)
        if (r->members[i].reported && (want == SERVE_WANT_END || on_path(r, i)))
            r->o.ask(r->o.context, &r->members[i].id, want, r->session, NULL);
}

void route_take_report(struct route *r, const struct core_id *from, const struct route_report *report, uint64_t now_ms)
{
    const uint32_t i = find_route_member(r, from);
    if (i == r->member_count) return;
    struct route_member *m = &r->members[i];
    m->reported = true;
    m->unanswered_ms = 0;
    m->memory = report->memory;
    m->speed = report->speed;
    m->has = report->has;
    m->serial = report->serial;
    if (!on_path(r, i)) m->suspected = false;
    if (report->session != r->session || !on_path(r, i)) return;
    if (report->busy || !route_passing(r))
        m->idle_ms = 0;
    else if (!m->idle_ms)
        m->idle_ms = now_ms;
    if (report->state == SERVE_FAILED) suspect(r, i, now_ms);
    if (report->state == SERVE_LOST && r->state == ROUTE_READY) note_lost_pass(r, i, now_ms);
    if (report->state != SERVE_READY) return;
    m->ready = r->session;
    if (r->state == ROUTE_LOADING) go_if_ready(r, now_ms);
}

void route_gone(struct route *r, const struct core_id *peer, uint64_t now_ms)
{
    const uint32_t i = find_route_member(r, peer);
    if (i == r->member_count) return;
    if (on_path(r, i) && (route_passing(r) || r->state == ROUTE_LOADING))
        suspect(r, i, now_ms);
    else if (r->state == ROUTE_ASKING && !r->members[i].reported)  // the question was lost, with a dial or a link
        ask_member(r, i, SERVE_WANT_MEMORY, NULL, now_ms);
}

void route_withdraw(struct route *r, uint32_t member, uint64_t now_ms)
{
    check(member > 0 && member < r->member_count);
    r->o.ask(r->o.context, &r->members[member].id, SERVE_WANT_END, r->session, NULL);
    look_around(r, now_ms);
}

void route_take_gpu_report(struct route *r, const struct core_id *from, uint64_t memory, uint32_t speed)
{
    const uint32_t i = find_route_member(r, from);
    if (i == r->member_count) return;
    r->members[i].gpu_memory = memory;
    r->members[i].gpu_speed = speed;
}

static bool all_idle(const struct route *r, uint64_t now_ms)
{
    for (uint32_t i = 0; i < r->path.count; i++) {
        const struct route_member *m = &r->members[r->path.parts[i].peer];
        if (r->path.parts[i].peer != 0 && (!m->idle_ms || now_ms - m->idle_ms < ROUTE_LOST_MS)) return false;
    }
    return true;
}

// The first member that didn't get the pass; if all did, the last one, whose answer didn't reach this peer.
static uint32_t who_lost(const struct route *r)
{
    uint32_t i = 0;
    while (i + 1 < r->path.count &&
           (r->path.parts[i].peer == 0 || r->members[r->path.parts[i].peer].serial == r->serial))
        i++;
    return r->path.parts[i].peer;
}

static void watch(struct route *r, uint64_t now_ms)
{
    const uint64_t silent_ms = r->patient ? ROUTE_SILENT_MS : ROUTE_FIRST_MS;
    for (uint32_t i = 0; i < r->path.count; i++) {
        const struct route_member *m = &r->members[r->path.parts[i].peer];
        if (!m->unanswered_ms || now_ms - m->unanswered_ms < silent_ms) continue;
        suspect(r, r->path.parts[i].peer, now_ms);
        return;
    }
    if (route_passing(r) && all_idle(r, now_ms)) {
        note_lost_pass(r, who_lost(r), now_ms);
    } else if (now_ms - r->asked_ms >= ROUTE_QUIET_MS && now_ms - r->since_ms >= ROUTE_QUIET_MS) {
        ask_path(r, now_ms);
    }
}

void route_tick(struct route *r, uint64_t now_ms)
{
    bool told = true;
    if (r->state == ROUTE_LOADING || route_passing(r)) watch(r, now_ms);
    if (r->state != ROUTE_ASKING) return;
    for (uint32_t i = 0; i < r->member_count; i++) told &= r->members[i].reported;
    const bool enough = r->patient || count_usable(r) >= r->o.spread;
    if (told || now_ms - r->since_ms >= (enough ? ROUTE_MEMORY_WAIT_MS : ROUTE_FIRST_MS)) find_path(r, now_ms);
}

// Would the members' present memory allow a better placement: all layers in memory, or fewer members?
static bool suits_no_more(const struct route *r)
{
    struct route now = *r;
    now.crowded = false;
    if (choose_path(&now, r->o.spread)) return false;
    return r->crowded || route_missing(r) || now.path.count < r->path.count;
}

static void look_at_rooms(struct route *r, uint64_t now_ms)
{
    if (suits_no_more(r)) {
        look_around(r, now_ms);
        return;
    }
    r->memory_asked_ms = now_ms;
    for (uint32_t i = 1; i < r->member_count; i++)
        r->o.ask(r->o.context, &r->members[i].id, SERVE_WANT_MEMORY, r->session, NULL);
}

// Is there a member that couldn't take part before?
static bool somebody_came(const struct route *r)
{
    struct route_member now[SERVE_MEMBERS_MAX];
    const uint32_t count = r->o.members(r->o.context, now);
    for (uint32_t i = 1; i < count; i++) {
        const uint32_t known = find_route_member(r, &now[i].id);
        if (known == r->member_count || r->members[known].suspected) return true;
    }
    return false;
}

// Has the nearest possible substitute fetch the model's file, unless some member outside the path has it already.
static void prepare_spare(struct route *r, uint64_t now_ms)
{
    uint32_t best = r->member_count;
    bool there = false;
    for (uint32_t i = 1; i < r->member_count; i++) {
        if (!usable(&r->members[i]) || on_path(r, i) || !layers_that_fit(r, i)) continue;
        there |= r->members[i].has;
        if (best == r->member_count || hop_ns(r, 0, i) < hop_ns(r, 0, best)) best = i;
    }
    if (best == r->member_count) return;  // a member that hasn't reported its memory yet may do so at any moment
    r->spare_ms = now_ms + ROUTE_SPARE_MS;
    const uint32_t own = route_own_layers(r);
    const struct serve_part others = {.first = (uint16_t)own, .count = (uint16_t)(r->o.layers - own)};
    if (!there) r->o.ask(r->o.context, &r->members[best].id, SERVE_WANT_FILE, r->session, &others);
}

void route_look_again(struct route *r, uint64_t now_ms)
{
    const bool alone = r->path.count == 1 && r->path.parts[0].peer == 0;
    if (r->state == ROUTE_READY && !alone && now_ms >= r->spare_ms) prepare_spare(r, now_ms);
    if (r->state != ROUTE_READY || route_passing(r) || now_ms - r->since_ms < ROUTE_AGAIN_MS) return;
    r->since_ms = now_ms;
    if (r->makeshift && somebody_came(r))
        look_around(r, now_ms);
    else if (now_ms - r->memory_asked_ms >= ROUTE_MEMORY_ASK_MS)
        look_at_rooms(r, now_ms);
}

bool route_busy(const struct route *r)
{
    return route_passing(r) || r->state == ROUTE_ASKING || r->state == ROUTE_LOADING;
}

// ---- passes ----

uint32_t route_own_layers(const struct route *r)
{
    return r->path.count && r->path.parts[0].peer == 0 ? r->path.parts[0].count : 0;
}

uint64_t route_missing(const struct route *r)
{
    const uint32_t own = route_own_layers(r), held = r->member_count ? layers_that_fit(r, 0) : 0;
    // Memory reserved for texts but not used yet also counts, before layers move to other members.
    const bool fits = !r->crowded && own * r->o.layer_bytes + r->o.ends_bytes <= r->members[0].memory;
    return own > held && !fits ? (own - held) * r->o.layer_bytes : 0;
}

void route_set_memory(struct route *r, uint64_t memory)
{
    r->members[0].memory = memory;
}

uint64_t route_pass(struct route *r, uint64_t now_ms)
{
    uint32_t i = 0;
    while (i < ROUTE_PASSES_MAX && r->passes[i]) i++;
    check(r->state == ROUTE_READY && i < ROUTE_PASSES_MAX);
    if (!route_passing(r)) note_progress(r, now_ms);
    return r->passes[i] = ++r->serial;
}

bool route_pass_returned(struct route *r, const struct core_id *from, uint64_t session, uint64_t serial,
                         uint64_t now_ms)
{
    bool waited = false, lost = false;
    if (!serial || session != r->session || !r->path.count) return false;
    if (!id_equal(from, &r->members[r->path.parts[r->path.count - 1].peer].id)) return false;
    for (uint32_t i = 0; i < ROUTE_PASSES_MAX; i++) {
        lost |= r->passes[i] && r->passes[i] < serial;
        if (r->passes[i] != serial) continue;
        r->passes[i] = 0;
        waited = true;
    }
    if (!waited) return false;
    note_progress(r, now_ms);
    r->lost = 0;
    if (lost) begin_session(r, now_ms);
    return true;
}
