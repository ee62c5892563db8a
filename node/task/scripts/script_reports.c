// Reports about started scripts (scripts.h): their messages, and the verb that collects all members'.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/text.h"
#include "gossip/gossip.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/overview/logbook.h"
#include "node/overview/plain_text.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/scripts/scripts.h"

enum { ANSWER_MS = 1500, STALE_MS = 30000, ANSWERS_A_SECOND = 32 };
// The `lines` of SCRIPT_TELL go on with an annex: a zero byte, the revision, and the notes.
enum { ANNEX_MAX = 1 + SCRIPT_REVISION_MAX + 4 + SCRIPT_NOTES, LINES_MAX = 3072 };  // bytes; the latter with the annex

static const struct {
    const char *name, *text;
} states[SCRIPT_STATES] = {
    [SCRIPT_VOTES] = {"votes", "only votes"},
    [SCRIPT_BY_HAND] = {"by_hand", "trains, started by hand"},
    [SCRIPT_NEEDS_PACKAGES] = {"needs_packages", "waits for the starter's packages, since it has no --lend-python"},
    [SCRIPT_FETCHES] = {"fetches", "prepares"},
    [SCRIPT_WAITS] = {"waits", "is about to start the script"},
    [SCRIPT_STARTS] = {"starts", "starts the script"},
    [SCRIPT_TRAINS] = {"trains", "trains"},
    [SCRIPT_FAILED] = {"failed", "only votes: its script has failed three times"},
    [SCRIPT_STAYS_OUT] = {"stays_out", "stays out"},
};

// ---- texts ----

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

void script_text_copy(char *out, size_t size, struct slice text, bool has_lines)
{
    size = MIN(size - 1, text.size);
    if (size) memcpy(out, text.data, size);
    out[size] = 0;
    text_make_plain(out, size, has_lines);
}

void script_set_state(struct script *s, enum script_state state, const char *why)
{
    check(!s->worker || state == SCRIPT_WAITS);
    s->own.state = state;
    script_text_copy(s->own.why, sizeof s->own.why, slice_of(why), false);
}

// Takes the bytes before the separator from `rest`, and the separator, too. Without one it takes all.
static struct slice take_until(struct slice *rest, uint8_t separator)
{
    const uint8_t *end = rest->size ? memchr(rest->data, separator, rest->size) : NULL;
    const struct slice taken = {rest->data, end ? (size_t)(end - rest->data) : rest->size};
    *rest = end ? (struct slice){end + 1, rest->size - taken.size - 1} : (struct slice){0};
    return taken;
}

bool script_request_read(struct script_request *request, struct slice answer)
{
    char word[16], value[SCRIPT_TEXT];
    *request = (struct script_request){0};
    script_text_copy(request->device, SCRIPT_TEXT, take_until(&answer, '\n'), false);
    if (!answer.data) return false;
    script_text_copy(request->versions, SCRIPT_TEXT, take_until(&answer, '\n'), false);
    if (!answer.size) return true;
    script_text_copy(word, sizeof word, take_until(&answer, ' '), false);
    script_text_copy(value, sizeof value, answer, false);
    if (strcmp(word, "out") == 0) {
        snprintf(request->cause, sizeof request->cause, "%s", value);
        return value[0];
    }
    if (strcmp(word, "result") != 0 || strlen(value) != 2 * CORE_HASH_SIZE) return false;
    return hex_decode(request->result.bytes, CORE_HASH_SIZE, value);
}

bool script_report_read(struct script_report *report, struct script_revision *revision,
                        const struct message_script_tell *tell)
{
    struct slice annex = tell->lines;
    report->state = tell->state < SCRIPT_STATES ? (enum script_state)tell->state : SCRIPT_VOTES;
    report->failures = (uint32_t)MIN(tell->failures, SCRIPT_FAILURES_MAX);
    script_text_copy(report->why, sizeof report->why, tell->why, false);
    script_text_copy(report->device, sizeof report->device, tell->device, false);
    script_text_copy(report->versions, sizeof report->versions, tell->versions, false);
    script_text_copy(report->lines, sizeof report->lines, take_until(&annex, 0), true);
    report->notes[0] = 0;
    *revision = (struct script_revision){0};
    if (!annex.size) return true;
    struct reader r = reader_over(annex.data, annex.size);
    if (!script_revision_read(&r, revision)) return false;
    script_text_copy(report->notes, sizeof report->notes, read_slice(&r, SCRIPT_NOTES), true);
    return !r.failed;
}

// ---- messages ----

// The living members, as far as they fit. Returns their number.
static uint32_t list_members(const struct script *s, struct gossip_member members[SCRIPT_ASKED_MAX])
{
    const struct gossip *g = peer_gossip(s->parts->protocol->peer);
    uint32_t count = 0;
    for (uint32_t i = 0; i < gossip_member_count(g) && count < SCRIPT_ASKED_MAX; i++) {
        struct gossip_member *m = &members[count];
        gossip_member_at(g, i, m);
        count += m->self || (m->state == GOSSIP_ALIVE && !m->helper);
    }
    return count;
}

static void ask(const struct script *s, const struct gossip_member *member)
{
    const struct message m = {.type = MESSAGE_SCRIPT_ASK, .script_ask.run = s->run};
    if (!member->self && send_queue_may_link(s->parts->network, &member->id))
        send_queue_send(s->parts->network, &member->id, &m);
}

void script_ask_for_packages(struct script *s)
{
    struct gossip_member members[SCRIPT_ASKED_MAX], creator;
    const uint32_t count = list_members(s, members);
    if (script_is_own(s)) return;
    if (gossip_member_find(peer_gossip(s->parts->protocol->peer), &s->creator, &creator) &&
        creator.state == GOSSIP_ALIVE)
        ask(s, &creator);
    else if (count)
        ask(s, &members[s->asks++ % count]);
}

// The first of the lines give way to a long annex.
static struct slice write_lines(const struct script *s, const struct core_id *to, uint8_t bytes[LINES_MAX])
{
    uint8_t annex_bytes[ANNEX_MAX];
    struct writer annex = writer_over(annex_bytes, sizeof annex_bytes), w = writer_over(bytes, LINES_MAX);
    const bool is_creator = id_equal(to, &s->creator);
    write_u8(&annex, 0);
    script_revision_write(&annex, &s->revision);
    write_slice(&annex, slice_of(is_creator ? s->own.notes : ""));
    const struct slice lines = slice_of(is_creator ? s->own.lines : "");
    const size_t kept = MIN(lines.size, LINES_MAX - annex.size);
    write_bytes(&w, lines.data + lines.size - kept, kept);
    write_bytes(&w, annex_bytes, annex.size);
    check(!annex.overflowed && !w.overflowed);
    return (struct slice){bytes, w.size};
}

static void tell(const struct script *s, const struct core_id *to)
{
    uint8_t lines[LINES_MAX];
    struct node_link *link = node_link_find(s->parts->network, to);
    if (!link || !node_answer_due(&link->script, s->parts->rt->now_ms, ANSWERS_A_SECOND)) return;
    const struct message m = {.type = MESSAGE_SCRIPT_TELL,
                              .script_tell = {.run = s->run,
                                              .packages = s->packages,
                                              .signature = s->signature,
                                              .state = s->own.state,
                                              .failures = s->own.failures,
                                              .why = slice_of(s->own.why),
                                              .device = slice_of(s->own.device),
                                              .versions = slice_of(s->own.versions),
                                              .lines = write_lines(s, to, lines)}};
    send_queue_send(s->parts->network, to, &m);
}

static struct script_answer *find_answer(const struct script *s, const struct core_id *member)
{
    for (uint32_t i = 0; i < s->answer_count; i++)
        if (id_equal(&s->answers[i].member, member)) return &s->answers[i];
    return NULL;
}

void script_spread_revision(const struct script *s)
{
    const struct gossip *g = peer_gossip(s->parts->protocol->peer);
    for (uint32_t i = 0; s->revision.number && i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (m.self || m.helper || !node_link_find(s->parts->network, &m.id)) continue;
        const struct script_answer *answer = find_answer(s, &m.id);
        if (answer && answer->revision >= s->revision.number) continue;
        tell(s, &m.id);
        ask(s, &m);
    }
}

// False: the signature is wrong.
static bool take_revision(struct script *s, const struct script_revision *revision)
{
    if (revision->number <= s->revision.number) return true;
    if (!script_revision_is_signed(revision, &s->run, &s->creator)) return false;
    (void)!script_revision_save(&s->parts->rt->home, &s->run, revision);  // without it, members tell it again
    script_revise(s, revision);
    script_spread_revision(s);
    return true;
}

// A new place, or that of the oldest answer. NULL: no memory.
static struct script_answer *add_answer(struct script *s)
{
    if (s->answer_count == SCRIPT_ASKED_MAX) {
        struct script_answer *oldest = s->answers;
        for (uint32_t i = 1; i < s->answer_count; i++)
            if (s->answers[i].heard_ms < oldest->heard_ms) oldest = &s->answers[i];
        return oldest;
    }
    struct script_answer *grown = realloc(s->answers, (s->answer_count + 1) * sizeof *grown);
    if (!grown) return NULL;
    s->answers = grown;
    return &grown[s->answer_count++];
}

enum core_err script_message(void *own, const struct core_id *from, const struct message *m)
{
    const bool asks = m->type == MESSAGE_SCRIPT_ASK;
    struct script *s = script_find(own, asks ? &m->script_ask.run : &m->script_tell.run);
    if (s && asks) tell(s, from);
    if (!s || asks) return CORE_ERR_OK;
    if (!script_packages_take(s, &m->script_tell.packages, &m->script_tell.signature)) return CORE_ERR_MALFORMED;
    struct script_report report;
    struct script_revision revision;
    if (!script_report_read(&report, &revision, &m->script_tell)) return CORE_ERR_MALFORMED;
    if (!take_revision(s, &revision)) return CORE_ERR_MALFORMED;
    struct script_answer *answer = find_answer(s, from);
    if (!answer) answer = add_answer(s);
    if (!answer) return CORE_ERR_OK;
    answer->member = *from;
    answer->heard_ms = s->parts->rt->now_ms;
    answer->revision = revision.number;
    answer->report = report;
    return CORE_ERR_OK;
}

// ---- the verbs ----

// NULL: there is none.
static const char *advice_for(const char *lines)
{
    static const struct {
        const char *sign, *advice;
    } known[] = {
        {"out of memory",
         "Its card has too little memory. Start a new run with a smaller batch and more steps of gradient "
         "accumulation, or with gradient checkpointing."},
        {"more memory than this peer lends",
         "Its owner can lend more memory with --lend-share and --memory. A smaller batch needs less."},
        {"ModuleNotFoundError",
         "Its owner can install the package in the lent environment, and then repeat 'mycel lend tasks'."},
        {"FileNotFoundError", "Members have only the files that send= names. Add this one, and run the script again."},
        {"invalid device function", "Its PyTorch has no kernels for its card. Its owner can install another build, or "
                                    "start the peer with HSA_OVERRIDE_GFX_VERSION."},
        {"no kernel image", "Its PyTorch has no kernels for its card. Its owner can install another build."},
    };
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strstr(lines, known[i].sign)) return known[i].advice;
    return NULL;
}

static json_t *member_json(const struct script *s, const struct gossip_member *m)
{
    static const struct script_report silent = {0};
    const struct script_answer *answer = find_answer(s, &m->id);
    const struct script_report *r = &silent;
    char name[64], id[2 * CORE_ID_SIZE + 1], text[2 * SCRIPT_TEXT];
    if (m->self)
        r = &s->own;
    else if (answer && s->parts->rt->now_ms < answer->heard_ms + STALE_MS)
        r = &answer->report;
    const char *does = states[r->state].text;
    const char *joint = r->state == SCRIPT_STAYS_OUT ? ": " : ": it ";
    snprintf(text, sizeof text, "%s%s%s", r == &silent ? "hasn't answered" : does, r->why[0] ? joint : "", r->why);
    hex_encode(id, m->id.bytes, CORE_ID_SIZE);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:i, s:s, s:s?, s:s}", "peer",
                     member_name(s->parts->protocol->peer, &m->id, name), "id", id, "state",
                     r == &silent ? "silent" : states[r->state].name, "text", text, "device", r->device, "versions",
                     r->versions, "failures", (int)r->failures, "lines", r->lines, "advice", advice_for(r->lines),
                     "notes", r->notes);
}

static bool read_hash_field(const struct session *session, const char *key, struct core_hash *hash)
{
    const char *text = session_text(session, key);
    return text && strlen(text) == 2 * CORE_HASH_SIZE && hex_decode(hash->bytes, CORE_HASH_SIZE, text);
}

// NULL: the session has failed.
static struct script *script_of(struct session *session)
{
    struct core_hash run;
    struct script *s = read_hash_field(session, "run", &run) ? script_find(session->state, &run) : NULL;
    if (!s) session_fail(session, CORE_ERR_NOT_FOUND, "give its whole id", "no unfinished run of programs has this id");
    return s;
}

static void answer_when_heard(struct session *session, uint64_t now_ms)
{
    struct gossip_member members[SCRIPT_ASKED_MAX];
    const struct script *s = script_of(session);
    if (!s) return;
    const uint32_t count = list_members(s, members);
    for (uint32_t i = 0; i < count && now_ms < session->started_ms + ANSWER_MS; i++) {
        const struct script_answer *answer = find_answer(s, &members[i].id);
        if (!members[i].self && (!answer || answer->heard_ms < session->started_ms)) return;
    }
    json_t *rows = json_array();
    for (uint32_t i = 0; i < count; i++) json_array_append_new(rows, member_json(s, &members[i]));
    const bool takes_packages = script_is_own(s) && hash_is_zero(&s->packages);
    session_end(session, 0, json_pack("{s:o, s:b}", "members", rows, "takes_packages", takes_packages));
}

void verb_script_members(void *own, struct session *session)
{
    struct gossip_member members[SCRIPT_ASKED_MAX];
    struct core_hash packages;
    session->state = own;
    struct script *s = script_of(session);
    if (!s) return;
    const char *device = session_text(session, "device"), *versions = session_text(session, "versions");
    if (device && versions) {
        s->kind->review(s);  // the asking script has attached since the last one
        // While this peer runs the script itself, the device is that of its worker.
        if (!s->worker) script_text_copy(s->own.device, SCRIPT_TEXT, slice_of(device), false);
        script_text_copy(s->own.versions, SCRIPT_TEXT, slice_of(versions), false);
    }
    if (script_is_own(s) && read_hash_field(session, "packages", &packages)) script_packages_sign(s, &packages);
    const uint32_t count = list_members(s, members);
    for (uint32_t i = 0; i < count; i++) ask(s, &members[i]);
    session->hooks.tick = answer_when_heard;
}

// Reads and signs the next revision. False: the request is malformed.
static bool make_revision(const struct script *s, const struct session *session, struct script_revision *revision)
{
    const char *code = session_text(session, "code");
    const json_int_t step = json_integer_value(json_object_get(session->request, "step"));
    if (!code || strlen(code) > SCRIPT_CODE_MAX || !text_is_plain(code, strlen(code))) return false;
    if (step < 0 || step > UINT32_MAX || s->revision.number == UINT32_MAX) return false;
    *revision = (struct script_revision){.number = s->revision.number + 1, .step = (uint32_t)step};
    if (session_text(session, "launch") && !read_hash_field(session, "launch", &revision->launch)) return false;
    snprintf(revision->code, sizeof revision->code, "%s", code);
    script_revision_sign(revision, &s->run, &s->parts->self->key);
    return true;
}

void verb_script_revise(void *own, struct session *session)
{
    struct script_revision revision;
    session->state = own;
    struct script *s = script_of(session);
    if (!s) return;
    if (!script_is_own(s)) {
        session_fail(session, CORE_ERR_REFUSED, "ask its starter", "only a run's starter can change its script");
    } else if (s->kind->demand(s) == SCRIPT_RUNS_BY_HAND) {
        session_fail(session, CORE_ERR_IN_USE, "end that one, or give this one a peer of its own (MYCEL_HOME)",
                     "another script trains for the run on this peer");
    } else if (!make_revision(s, session, &revision)) {
        session_fail(session, CORE_ERR_USAGE, "see docs/reference/json.md", "code, step or launch is invalid");
    } else if (script_revision_save(&s->parts->rt->home, &s->run, &revision)) {
        session_fail(session, CORE_ERR_IO, "free some disk space", "the script's revision can't be saved");
    } else {
        script_revise(s, &revision);
        script_spread_revision(s);
        session_end(session, 0, script_revision_json(&revision));
    }
}

// ---- the overview of trainings ----

static const char *remedy_for(const struct script *s)
{
    if (s->own.failures) return "its output has the cause, and mycel runs show the advice";
    switch (s->own.state) {
    case SCRIPT_VOTES: return "its owner can change what it lends, or run the script by hand";
    case SCRIPT_NEEDS_PACKAGES: return "the starter's script sends them while it runs";
    case SCRIPT_FETCHES:
    case SCRIPT_WAITS:
    case SCRIPT_STARTS: return "it joins by itself";
    default: return "remove that difference, and run the script again";
    }
}

void script_add_part(void *own, const uint8_t *key, json_t *part)
{
    for (const struct script *s = ((struct scripts *)own)->first; s; s = s->next) {
        char cause[2 * SCRIPT_TEXT];
        if (memcmp(s->run.bytes, key, TRAINING_KEY_SIZE) != 0) continue;
        json_object_set_new(part, "card", json_string(s->own.device));
        if (s->own.state == SCRIPT_TRAINS || s->own.state == SCRIPT_BY_HAND) return;
        const char *lead = s->own.state == SCRIPT_STAYS_OUT ? "it stays out: " : "it ";
        snprintf(cause, sizeof cause, "%s%s", lead, s->own.why[0] ? s->own.why : states[s->own.state].text);
        json_object_update_new(part, json_pack("{s:s, s:s}", "cause", cause, "remedy", remedy_for(s)));
    }
}
