// This peer's offers (offers.h). The command opens the files with its user's rights, and sends their descriptors. After
// a restart the peer opens them itself, and takes them only if they have the version that they had.
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/defaults.h"
#include "core/json_values.h"
#include "gossip/gossip.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/control/named_files.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"
#include "node/task/offered_files.h"
#include "node/task/tasks.h"
#include "node/sandbox/unconfined.h"

enum { ABOUT_MAX = 4 << 20, FILE_NAME = 64, TRIAL_MS = 10000, FILES_FOR_OTHERS = 1024 };

static struct offer *offer_find(const struct stepping *all, const char *name)
{
    for (uint32_t i = 0; i < OFFERS_MAX; i++)
        if (all->offers.slots[i] && strcmp(all->offers.slots[i]->name, name) == 0) return all->offers.slots[i];
    return NULL;
}

static const char *about_name(const char *name, char out[FILE_NAME])
{
    snprintf(out, FILE_NAME, "offers/%s/offer", name);
    return out;
}

static enum offer_state state_of(const struct offer *o)
{
    if (!o->files) return o->unopened;
    return offered_files_version(o->files) == o->version ? OFFER_READY : OFFER_CHANGED;
}

// ---- permissions ----

static bool names(const struct stepping *all, const struct offer *o, const struct core_id *member)
{
    for (uint32_t i = 0; o && i < o->member_count; i++)
        if (id_equal(&o->members[i], member)) return true;
    return o && stepping_is_self(all, member);
}

bool offers_name(const struct stepping *all, const struct core_id *member)
{
    for (uint32_t i = 0; i < OFFERS_MAX; i++)
        if (names(all, all->offers.slots[i], member)) return true;
    return false;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct offer_row *)a)->name, ((const struct offer_row *)b)->name);
}

// `member` NULL: all.
void offers_list(const struct stepping *all, const struct core_id *member, struct offer_list *list)
{
    list->count = 0;
    for (uint32_t i = 0; i < OFFERS_MAX; i++) {
        const struct offer *o = all->offers.slots[i];
        if (!o || (member && !names(all, o, member))) continue;
        list->of[list->count] = (struct offer_row){.state = state_of(o), .bytes = o->bytes, .version = o->version};
        memcpy(list->of[list->count++].name, o->name, sizeof o->name);
    }
    qsort(list->of, list->count, sizeof *list->of, by_name);
}

struct offer *offers_admit(const struct stepping *all, const struct core_id *member, const char *name, uint64_t version,
                           const char **why)
{
    struct offer *o = offer_find(all, name);
    if (!names(all, o, member))
        *why = "doesn't offer it to you";
    else if (unconfined_is_on())
        *why = "runs programs without a sandbox";
    else if (o->bytes > loans_lent_bytes(all))
        *why = "lends less memory than its files take";
    else
        *why = offer_state_why(version == o->version ? state_of(o) : OFFER_CHANGED);
    return *why ? NULL : o;
}

// ---- the table ----

static void offer_free(struct offer *o)
{
    if (!o) return;
    offered_files_release(o->files);
    json_decref(o->about);
    free(o);
}

// Replaces the offer in the slot by `o`, which may be NULL.
static void set_slot(struct stepping *all, uint32_t slot, struct offer *o)
{
    struct offer *before = all->offers.slots[slot];
    bool any = false;
    all->offers.slots[slot] = o;
    if (before) loans_end_offer(all, slot);
    if (before) inquiries_announce(all, before);
    offer_free(before);
    if (o) o->slot = slot;
    if (o) inquiries_announce(all, o);
    for (uint32_t i = 0; i < OFFERS_MAX; i++) any |= all->offers.slots[i] != NULL;
    tasks_offer(all->parts->tasks, any);
}

// The name's slot, or a free one; OFFERS_MAX: there is none.
static uint32_t slot_for(const struct stepping *all, const char *name)
{
    const struct offer *o = offer_find(all, name);
    uint32_t slot = 0;
    while (slot < OFFERS_MAX && all->offers.slots[slot] != o) slot++;
    return slot;
}

// An offer without files. Takes over `about`. NULL: it is invalid, or there is no memory.
static struct offer *offer_new(struct stepping *all, const char *name, json_t *about)
{
    const json_t *to = json_object_get(about, "to");
    struct offer *o = json_array_size(to) <= OFFER_MEMBERS_MAX ? calloc(1, sizeof *o) : NULL;
    if (!o) {
        json_decref(about);
        return NULL;
    }
    const char *version = json_string_value(json_object_get(about, "version"));
    *o = (struct offer){.about = about,
                        .unopened = OFFER_CLOSED,
                        .bytes = (uint64_t)json_integer_value(json_object_get(about, "bytes")),
                        .version = version ? strtoull(version, NULL, 16) : 0,
                        .log = offer_log_open(all, name, !offer_find(all, name)),
                        .quota = (uint32_t)json_integer_value(json_object_get(about, "quota"))};
    snprintf(o->name, sizeof o->name, "%s", name);
    bool valid = o->version && o->log;
    for (const char *id; valid && (id = json_string_value(json_array_get(to, o->member_count)));)
        valid = hex_decode(o->members[o->member_count++].bytes, CORE_ID_SIZE, id);
    if (!valid) offer_free(o);
    return valid ? o : NULL;
}

// ---- files ----

static void make_room_for_files(size_t count)
{
    struct rlimit limit;
    if (count < FILES_FOR_OTHERS / 16 || getrlimit(RLIMIT_NOFILE, &limit)) return;
    limit.rlim_cur = limit.rlim_max - limit.rlim_cur < count ? limit.rlim_max : limit.rlim_cur + count;
    (void)setrlimit(RLIMIT_NOFILE, &limit);  // else opening them fails
}

// NULL: the count or the path is invalid, or there is no memory.
static struct offered_files *files_new(size_t count, const json_t *about, const struct core_hash *salt)
{
    const char *path = json_string_value(json_object_get(about, "path"));
    if (!count || count > OFFERED_FILES_MAX || !path || path[0] != '/') return NULL;
    make_room_for_files(count);
    return offered_files_new((uint32_t)count, path, salt);
}

static bool read_salt(const json_t *about, struct core_hash *salt)
{
    const char *text = json_string_value(json_object_get(about, "salt"));
    return text && hex_decode(salt->bytes, sizeof salt->bytes, text);
}

// Opens a file by its name in the offer, with this peer's rights.
static int open_named(const struct offered_files *files, const char *name)
{
    char path[2 * PATH_MAX];
    snprintf(path, sizeof path, "%s%s", files->path, name && strchr(name, '/') ? strchr(name, '/') : "");
    return open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

static bool can_reopen(const struct offered_files *files)
{
    for (uint32_t i = 0; i < files->count; i++) {
        const int file = open_named(files, files->of[i].name);
        if (file < 0) return false;
        close(file);
    }
    return true;
}

static void reopen(struct offer *o)
{
    struct core_hash salt;
    const json_t *listed = json_object_get(o->about, "files");
    struct offered_files *files =
        read_salt(o->about, &salt) ? files_new(json_array_size(listed), o->about, &salt) : NULL;
    bool whole = files;
    for (size_t i = 0; whole && i < json_array_size(listed); i++) {
        const char *name = json_string_value(json_array_get(listed, i));
        whole = offered_files_add(files, name, open_named(files, name));
    }
    if (whole && (files->version = offered_files_version(files)) == o->version) {
        o->files = files;
        return;
    }
    if (whole) o->unopened = OFFER_CHANGED;
    offered_files_release(files);
}

// ---- start and end ----

static void restore(struct stepping *all, const char *name)
{
    char file[FILE_NAME];
    uint8_t *text;
    size_t size;
    const uint32_t slot = slot_for(all, name);
    if (slot == OFFERS_MAX || home_read(&all->parts->rt->home, about_name(name, file), ABOUT_MAX, &text, &size)) return;
    struct offer *o = offer_new(all, name, json_loadb((const char *)text, size, 0, NULL));
    free(text);
    if (o) reopen(o);
    if (o) set_slot(all, slot, o);
    if (!o || !o->files)
        event_emit(&all->parts->rt->events, "offer.unopened", EV_TEXT("name", name),
                   EV_TEXT("state", o ? offer_state_name(o->unopened) : "damaged"));
}

void offers_start(struct stepping *all)
{
    char path[HOME_PATH_SIZE + 256], name[OFFER_NAME_SIZE];
    inquiries_start(all);
    home_file(&all->parts->rt->home, "offers", path);
    DIR *folder = opendir(path);
    for (const struct dirent *e; folder && (e = readdir(folder));)
        if (offer_name_take((struct slice){(const uint8_t *)e->d_name, strlen(e->d_name)}, name)) restore(all, name);
    if (folder) closedir(folder);
}

void offers_close(struct stepping *all)
{
    for (uint32_t i = 0; i < OFFERS_MAX; i++) {
        offer_free(all->offers.slots[i]);
        all->offers.slots[i] = NULL;
    }
    offer_logs_close(all);
    inquiries_close(all);
}

// ---- verbs ----

json_t *offer_version_json(uint64_t version)
{
    return json_sprintf("%016llx", (unsigned long long)version);
}

static json_t *offer_json(const struct stepping *all, const struct offer *o, enum offer_state state)
{
    const struct peer *peer = all->parts->protocol->peer;
    json_t *to = json_array();
    for (const struct core_id *id = o->members; id < o->members + o->member_count; id++) {
        char name[64];
        json_array_append_new(to, json_pack("{s:s, s:o}", "name", member_name(peer, id, name), "id", json_id(id)));
    }
    return json_pack("{s:s, s:O?, s:O?, s:I, s:o, s:s, s:o, s:I}", "name", o->name, "path",
                     json_object_get(o->about, "path"), "files", json_object_get(o->about, "regular"), "bytes",
                     (json_int_t)o->bytes, "version", offer_version_json(o->version), "state", offer_state_name(state),
                     "to", to, "quota", (json_int_t)o->quota);
}

json_t *offers_json(const struct stepping *all)
{
    struct offer_list list;
    json_t *rows = json_array();
    offers_list(all, NULL, &list);
    for (const struct offer_row *row = list.of; row < list.of + list.count; row++)
        json_array_append_new(rows, offer_json(all, offer_find(all, row->name), row->state));
    return rows;
}

// The keys of the members that the request names. NULL: the session has failed.
static json_t *resolve_members(const struct stepping *all, struct session *s)
{
    const struct peer *peer = all->parts->protocol->peer;
    const json_t *words = json_object_get(s->request, "to");
    if (!json_array_size(words) || json_array_size(words) > OFFER_MEMBERS_MAX) {
        session_fail(s, CORE_ERR_USAGE, "give --to MEMBER", "an offer is for 1 to %d members", OFFER_MEMBERS_MAX);
        return NULL;
    }
    json_t *ids = json_array();
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        struct gossip_member m;
        struct core_id id;
        char name[64];
        if (!member_resolve(peer, s, word, &id) || !gossip_member_find(peer_gossip(peer), &id, &m)) break;
        // The beginning of a name would do for a slip of the hand, and give the data to another member.
        if (strcmp(member_name(peer, &id, name), word) != 0 &&
            (strlen(word) < 8 || !digits_begin(word, &id, sizeof id)))
            session_fail(s, CORE_ERR_NOT_FOUND, "give its whole name, or its id", "peer '%s' not found", word);
        else
            json_array_append_new(ids, json_id(&id));
        if (json_array_size(ids) == i) break;
    }
    if (json_array_size(ids) == json_array_size(words)) return ids;
    json_decref(ids);
    return NULL;
}

// False: the session has failed.
static bool may_add(const struct stepping *all, struct session *s, char name[OFFER_NAME_SIZE])
{
    const char *text = session_text(s, "name");
    char file[FILE_NAME];
    const bool valid = text && offer_name_take((struct slice){(const uint8_t *)text, strlen(text)}, name);
    snprintf(file, sizeof file, "data/%s.json", valid ? name : "");
    if (!valid)
        session_fail(s, CORE_ERR_USAGE, "use 1 to 31 letters, digits, '-' or '_'", "invalid name for an offer");
    else if (home_has(&all->parts->rt->home, file))
        session_fail(s, CORE_ERR_EXISTS, "take another name", "'%s' is a text for training", name);
    else if (slot_for(all, name) == OFFERS_MAX)
        session_fail(s, CORE_ERR_LIMIT, "withdraw one with `mycel data rm`", "this peer has %d offers", OFFERS_MAX);
    else if (unconfined_is_on())
        session_fail(s, CORE_ERR_REFUSED, "start it with one", "this peer runs programs without a sandbox");
    else
        return true;
    return false;
}

// An offer_add while a thread takes its files, which may lie on a slow disk.
struct adding {
    struct worker_job job;
    struct stepping *all;
    uint64_t session;
    int socket;
    uint32_t count;
    json_t *to;
    struct offered_files *files;
    bool lasts;  // this peer can open them itself
    char name[OFFER_NAME_SIZE];
};

static void take_files(struct worker_job *job, struct worker *w)
{
    struct adding *j = (struct adding *)job;
    char name[PATH_MAX];
    bool whole =
        !setsockopt(j->socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 5}, sizeof(struct timeval));
    (void)w;
    for (int file; whole && j->files->count < j->count;)
        whole = named_file_take(j->socket, name, sizeof name, &file) && offered_files_add(j->files, name, file);
    if (whole) j->files->version = offered_files_version(j->files);
    j->lasts = whole && can_reopen(j->files);
}

// NULL: the files didn't arrive whole.
static struct offer *offer_of(const struct adding *j, const struct session *s)
{
    const struct offer *before = offer_find(j->all, j->name);
    const uint32_t quota = session_count(s, "quota", before ? before->quota : DEFAULT_OFFER_QUOTA);
    struct offered_files *files = j->files;
    json_t *listed = json_array();
    int regular = 0;
    for (uint32_t i = 0; i < files->count; i++) {
        json_array_append_new(listed, json_string(files->of[i].name));
        regular += !files->of[i].is_folder;
    }
    json_t *about =
        json_pack("{s:s, s:o, s:i, s:I, s:O, s:I, s:o, s:o}", "path", files->path, "files", listed, "regular", regular,
                  "bytes", (json_int_t)files->bytes, "to", j->to, "quota", (json_int_t)quota, "salt",
                  json_hash(&files->salt), "version", offer_version_json(files->version));
    struct offer *o = offer_new(j->all, j->name, about);
    if (o) o->files = offered_files_hold(files);
    if (o) o->lasts = j->lasts;
    return o;
}

static enum core_err save(const struct stepping *all, const struct offer *o)
{
    char file[FILE_NAME], *text = json_dumps(o->about, JSON_COMPACT);
    if (!text) return CORE_ERR_NO_MEMORY;
    const enum core_err err = home_write(&all->parts->rt->home, about_name(o->name, file),
                                         (struct slice){(const uint8_t *)text, strlen(text)});
    free(text);
    return err;
}

// The answer waits for the sandbox's trial, so that the owner learns of a lacking one.
static void answer_when_tried(struct session *s, uint64_t now_ms)
{
    const struct stepping *all = s->state;
    const struct tasks *tasks = all->parts->tasks;
    const struct offer *o = offer_find(all, session_text(s, "name"));
    if (tasks->sandbox == SANDBOX_TRYING && now_ms < s->started_ms + TRIAL_MS) return;
    if (!o) {
        session_fail(s, CORE_ERR_NOT_FOUND, "offer it again", "the offer was withdrawn meanwhile");
        return;
    }
    const char *why = loans_hindrance(all, &o->members[0]);
    if (!why) (void)offers_admit(all, &o->members[0], o->name, o->version, &why);
    json_t *answer = offer_json(all, o, state_of(o));
    json_object_set_new(answer, "lasts", json_boolean(o->lasts));
    json_object_set_new(answer, "hindrance", why ? json_string(why) : json_null());
    session_end(s, 0, answer);
}

static void install(const struct adding *j, struct session *s)
{
    struct stepping *all = j->all;
    const char *name = j->name;
    struct offer *o = offer_of(j, s);
    enum core_err err = CORE_ERR_OK;
    if (!o) {
        session_fail(s, CORE_ERR_IO, "raise its limit of open files, or offer them as one archive",
                     "the peer can't keep the files open");
    } else if (offer_log_is_damaged(o->log)) {
        session_fail(s, CORE_ERR_VERIFY_FAILED, "move it away", "the log offers/%s/log in the home is damaged", name);
    } else if ((err = save(all, o))) {
        session_fail(s, err, "free some space on the home's disk", "the offer can't be saved: %s",
                     core_error_text(err));
    } else {
        set_slot(all, slot_for(all, name), o);
        event_emit(&all->parts->rt->events, "offer.made", EV_TEXT("name", name), EV_U64("members", o->member_count));
        s->state = all;
        s->hooks.tick = answer_when_tried;
        answer_when_tried(s, s->started_ms);
        return;
    }
    offer_free(o);
}

static void files_taken(struct worker_job *job)
{
    struct adding *j = (struct adding *)job;
    const bool stops = job->err || j->all->parts->tasks->stopping;
    struct session *s = stops ? NULL : control_session_find(j->all->parts->control, j->session);
    if (s && may_add(j->all, s, j->name)) install(j, s);  // a text may have got the name meanwhile
    close(j->socket);
    offered_files_release(j->files);
    json_decref(j->to);
    free(j);
}

void verb_offer_add(void *stepping, struct session *s)
{
    struct adding a = {.job = {.name = "offer", .priority = JOB_URGENT, .run = take_files, .done = files_taken},
                       .all = stepping,
                       .session = s->serial,
                       .count = session_count(s, "count", 0)};
    if (!may_add(a.all, s, a.name) || !(a.to = resolve_members(a.all, s))) return;
    const struct offer *before = offer_find(a.all, a.name);
    struct core_hash salt;
    // With the same salt, unchanged files keep their version, and computations go on.
    if (!before || !read_salt(before->about, &salt)) random_bytes(&salt, sizeof salt);
    a.files = files_new(a.count, s->request, &salt);
    struct adding *j = a.files && s->has_file ? malloc(sizeof *j) : NULL;
    if (!j) {
        session_fail(s, CORE_ERR_USAGE, "update the command line", "no files came with the request");
        offered_files_release(a.files);
        json_decref(a.to);
        return;
    }
    a.socket = session_take_file(s);
    *j = a;
    worker_submit(&a.all->parts->devices->aside.worker, &j->job);
}

void verb_offer_remove(void *stepping, struct session *s)
{
    struct stepping *all = stepping;
    const char *name = session_text(s, "name");
    const struct offer *o = name ? offer_find(all, name) : NULL;
    char file[FILE_NAME];
    if (!o) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel data ls` lists them", "offer '%s' not found", name ? name : "");
        return;
    }
    json_t *answer = offer_json(all, o, state_of(o));
    home_remove(&all->parts->rt->home, about_name(name, file));
    set_slot(all, o->slot, NULL);
    stepping_settle(all);
    event_emit(&all->parts->rt->events, "offer.withdrawn", EV_TEXT("name", name));
    if (!home_has(&all->parts->rt->home, file)) {
        session_end(s, 0, answer);
        return;
    }
    json_decref(answer);
    session_fail(s, CORE_ERR_IO, "delete it", "'%s' is withdrawn until the next start: %s stays in the home", name,
                 file);
}
