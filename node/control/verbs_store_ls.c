// The verb store ls: lists objects in lines; each line is made when the client has read the last one.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/control/object_text.h"
#include "node/control/verbs_store.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { LINE_ROWS = 1000, LINE_BYTES = 512 << 10 };  // limits for a line
enum { ROW_CLAIMS = 64, ROW_NAMES = 128, ROW_DIGITS = 8, SHOWN_MEMBERS = 64 };

// ---- members ----

// A member's text for rows, or its JSON string, cached while a line is written.
struct shown_member {
    struct core_id id;
    bool site, known;
    char text[QUOTED_MEMBER];
};

struct ls_state {
    struct keeper *keeper;
    uint32_t at;
    struct shown_member members[SHOWN_MEMBERS];
    struct object_text text;
    bool rows;       // rows for the user; false: JSON objects
    bool models;     // only objects that a member named as a model
    uint32_t limit;  // maximum number of listed objects; the others are only counted
    uint32_t count;
    uint64_t bytes;  // total size, each object counted once
};

// As a JSON string; if the name isn't plain text, the id is used.
static void quote_member(const struct keeper *k, const struct core_id *id, char out[QUOTED_MEMBER])
{
    char name[64];
    json_t *string = json_string(member_name(k->protocol->peer, id, name));
    const size_t size = json_dumpb(string, out, QUOTED_MEMBER - 1, JSON_ENCODE_ANY);
    json_decref(string);
    if (size > 0 && size < QUOTED_MEMBER) {
        out[size] = 0;
        return;
    }
    hex_encode(name, id->bytes, ROW_DIGITS / 2);
    snprintf(out, QUOTED_MEMBER, "\"%s\"", name);
}

// The member's name and site. If the name isn't plain text, the id is used.
static void write_member(const struct keeper *k, const struct core_id *id, bool site, char *out, size_t size)
{
    struct gossip_member m;
    char name[64];
    member_name(k->protocol->peer, id, name);
    if (!text_is_plain(name, strlen(name))) hex_encode(name, id->bytes, ROW_DIGITS / 2);
    const bool sited = site && gossip_member_find(peer_gossip(k->protocol->peer), id, &m) && m.site.size &&
                       text_is_plain((const char *)m.site.data, m.site.size);
    if (sited)
        snprintf(out, size, "%s (%.*s)", name, (int)m.site.size, (const char *)m.site.data);
    else
        snprintf(out, size, "%s", name);
}

static const char *shown(struct ls_state *l, const struct core_id *id, bool site)
{
    struct shown_member *m = &l->members[(2 * id->bytes[0] + site) % SHOWN_MEMBERS];
    if (m->known && m->site == site && id_equal(&m->id, id)) return m->text;
    *m = (struct shown_member){.id = *id, .site = site, .known = true};
    if (l->rows)
        write_member(l->keeper, id, site, m->text, sizeof m->text);
    else
        quote_member(l->keeper, id, m->text);
    return m->text;
}

static const char *shown_quoted(void *context, const struct core_id *id)
{
    return shown(context, id, false);
}

// ---- one object ----

struct quoted_member {
    const struct keeper *keeper;
    char text[QUOTED_MEMBER];
};

static const char *quoted(void *context, const struct core_id *id)
{
    struct quoted_member *m = context;
    quote_member(m->keeper, id, m->text);
    return m->text;
}

json_t *object_json(const struct keeper *k, const struct keep_object *o)
{
    struct quoted_member member = {.keeper = k};
    struct object_text t = {.keep = k->keep, .member = quoted, .context = &member};
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    const bool written = out && object_text_write(&t, o, out);
    json_t *object = out && !fclose(out) && written ? json_loadb(text, size, 0, NULL) : NULL;
    object_text_close(&t);
    free(text);
    return object;
}

// ---- rows ----

// Lists the members that have the object, with their sites, or that want it, each once.
static void join_members(struct ls_state *l, const struct keep_claim *claims, uint32_t count, bool holds,
                         char out[ROW_NAMES])
{
    size_t used = 0;
    out[0] = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool again = claims[i].holds != holds || (holds && !claims[i].alive);
        for (uint32_t n = 0; n < i && !again; n++)
            again = claims[n].holds == holds && id_equal(&claims[n].member, &claims[i].member);
        if (again) continue;
        const int n =
            snprintf(out + used, ROW_NAMES - used, "%s%s", used ? ", " : "", shown(l, &claims[i].member, holds));
        if (n < 0 || used + (size_t)n >= ROW_NAMES) return;
        used += (size_t)n;
    }
}

// One row for each name, since a run's members give its objects the same names. An object that is only pinned, or
// spare, has none.
static void write_rows(struct ls_state *l, const struct keep_object *o, FILE *out)
{
    struct keep_claim claims[ROW_CLAIMS];
    const uint32_t count = keep_claims(l->keeper->keep, &o->root, claims, ROW_CLAIMS);
    uint32_t rows = 0;
    char on[ROW_NAMES], by[ROW_NAMES], hex[ROW_DIGITS + 1];
    join_members(l, claims, count, true, on);
    join_members(l, claims, count, false, by);
    hex_encode(hex, o->root.bytes, ROW_DIGITS / 2);
    const char *state = o->kept ? "kept" : o->wanted ? "lacking" : "spare";
    for (uint32_t i = 0; i <= count; i++) {
        const struct slice name = i < count ? claims[i].name : (struct slice){(const uint8_t *)"-", 1};
        bool passed = i < count ? claims[i].holds || !name.size : rows > 0;
        for (uint32_t n = 0; n < i && !passed && i < count; n++)
            passed = claims[n].name.size == name.size && memcmp(claims[n].name.data, name.data, name.size) == 0;
        if (passed) continue;
        fprintf(out, "%.*s%s\t%llu\t%s\t%s\t%s\t%s\t%u\t%u\n", (int)name.size, (const char *)name.data,
                i < count && claims[i].what == INVENTORY_FOLDER ? "/" : "", (unsigned long long)o->size, state, on, by,
                hex, o->copies, o->hosts);
        rows++;
    }
}

static bool is_model(const struct keep *k, const struct core_hash *root)
{
    struct keep_claim claims[ROW_CLAIMS];
    const uint32_t count = keep_claims(k, root, claims, ROW_CLAIMS);
    for (uint32_t i = 0; i < count; i++)
        if (!claims[i].holds && claims[i].name.size && claims[i].what == INVENTORY_MODEL) return true;
    return false;
}

// Gets the next object to list. Objects that only dead members have are listed only if the client asks for them.
static bool next_listed(struct ls_state *l, struct keep_object *o)
{
    keep_at(l->keeper->keep, l->at, o);
    if (!o->wanted && !o->copies) return false;
    if (l->models && !is_model(l->keeper->keep, &o->root)) return false;
    l->bytes += o->size;
    return l->count++ < l->limit;
}

// ---- lines ----

// Writes rows or objects for the next line, up to its limits; false: no memory.
static bool write_some(struct ls_state *l, FILE *out)
{
    const char *comma = "";
    for (uint32_t i = 0; i < LINE_ROWS && l->at < keep_count(l->keeper->keep) && ftell(out) < LINE_BYTES;
         i++, l->at++) {
        struct keep_object o;
        if (!next_listed(l, &o)) continue;
        if (l->rows) {
            write_rows(l, &o, out);
            continue;
        }
        fputs(comma, out);
        if (!object_text_write(&l->text, &o, out)) return false;
        comma = ",";
    }
    return true;
}

// Clients pass on a line of objects unchanged, so it has nothing else.
static bool send_line(struct ls_state *l, struct session *s)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    if (!out) return false;
    if (!l->rows) fputs("{\"schema\":1,\"objects\":[", out);
    bool good = write_some(l, out);
    if (!l->rows) fputs("]}", out);
    good = !fclose(out) && good;
    if (good && l->rows)
        session_send(s, json_pack("{s:s%}", "rows", text, size));
    else if (good)
        session_send_text(s, text, size);
    free(text);
    return good;
}

static void ls_tick(struct session *s, uint64_t now_ms)
{
    struct ls_state *l = s->state;
    struct keeper *k = l->keeper;
    (void)now_ms;
    if (l->at < keep_count(k->keep)) {
        memset(l->members, 0, sizeof l->members);  // names and sites may have changed meanwhile
        if (!send_line(l, s)) session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "out of memory for the list");
        return;
    }
    uint64_t own, others;
    keep_used(k->keep, &own, &others);
    session_end(s, 0,
                json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "count", (json_int_t)l->count, "bytes",
                          (json_int_t)l->bytes, "own_bytes", (json_int_t)own, "others_bytes", (json_int_t)others,
                          "room_bytes", (json_int_t)k->room, "free_bytes", (json_int_t)k->free));
}

static void ls_closed(struct session *s)
{
    struct ls_state *l = s->state;
    object_text_close(&l->text);
    free(l);
}

void verb_store_ls(struct keeper *k, struct session *s)
{
    struct ls_state *l = calloc(1, sizeof *l);
    if (!l) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "out of memory for the list");
        return;
    }
    l->keeper = k;
    l->text = (struct object_text){.keep = k->keep, .member = shown_quoted, .context = l};
    l->rows = session_flag(s, "rows");
    l->models = session_flag(s, "models");
    l->limit = session_count(s, "limit", UINT32_MAX);
    s->state = l;
    s->hooks = (struct session_hooks){.tick = ls_tick, .flows = true, .closed = ls_closed};
    session_send(s, json_pack("{s:o}", "runs", k->of_runs ? k->of_runs->list(k, l->rows) : json_array()));
}
