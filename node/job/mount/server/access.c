// Access rules of the server: the shared folders, their read-only parts, and secrets (docs/files.md).
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "client/secret_files.h"
#include "core/path.h"
#include "node/job/mount/server/state.h"

// ---- rules ----

const struct folder_rule *folder_access_rule(const struct folder_server *s, const char *path)
{
    return folder_tree_find(&s->rules_by_path, &path, folder_compare_texts);
}

// The first rule for a path holds.
static struct folder_rule *add_rule(struct folder_server *s, const char *path, enum rule_access access)
{
    struct folder_rule *rule = folder_allocate(sizeof *rule);
    const struct folder_rule *first = folder_access_rule(s, path);
    *rule = (struct folder_rule){.path = folder_copy_text(path), .access = first ? first->access : access};
    STAILQ_INSERT_TAIL(&s->rules, rule, link);
    if (!first) folder_tree_add(&s->rules_by_path, rule, folder_compare_texts);
    return rule;
}

void folder_server_share(struct folder_server *s, const char *path, bool is_writable)
{
    enum rule_access access = is_writable ? RULE_WRITE : RULE_READ;
    bool is_mount = true;
    for (const struct folder_rule *rule = STAILQ_FIRST(&s->rules); rule; rule = STAILQ_NEXT(rule, link)) {
        if (!path_is_within(path, rule->path)) continue;
        if (rule->is_mount) is_mount = false;
        if (rule->access == RULE_HIDDEN) access = RULE_HIDDEN;
    }
    struct folder_rule *added = add_rule(s, path, access);
    added->is_mount = is_mount;
    if (is_mount) folder_root_add(s, added->path);
}

bool folder_access_has_rule_within(const struct folder_server *s, const char *path)
{
    const struct folder_rule *rule = STAILQ_FIRST(&s->rules);
    while (rule && !path_is_within(rule->path, path)) rule = STAILQ_NEXT(rule, link);
    return rule;
}

static void hide_place(struct folder_server *s, const char *variable, const char *inside)
{
    char path[PATH_MAX], real[PATH_MAX];
    const char *top = variable[0] ? getenv(variable) : "";
    if (!top || snprintf(path, sizeof path, "%s/%s", top, inside) >= (int)sizeof path) return;
    (void)add_rule(s, realpath(path, real) ? real : path, RULE_HIDDEN);
}

// As rules, they also keep the folders above them from being renamed.
void folder_access_hide_places(struct folder_server *s)
{
#define SECRET_PLACE(variable, path, description) hide_place(s, variable, path);
#include "core/secret_places.def"
#undef SECRET_PLACE
}

void folder_access_close(struct folder_server *s)
{
    for (struct folder_rule *rule; (rule = STAILQ_FIRST(&s->rules));) {
        STAILQ_REMOVE_HEAD(&s->rules, link);
        (void)tdelete(rule, &s->rules_by_path, folder_compare_texts);
        free(rule->path);
        free(rule);
    }
    tdestroy(s->secret_ids, free);
    tdestroy(s->result_ids, free);
}

// ---- secrets ----

static bool is_secret_name(const char *name)
{
    return mycel_secret_is_name(name) || folder_name_is_staging(name);
}

static bool has_id(void *const *tree, uint64_t id)
{
    return folder_tree_find(tree, &id, folder_compare_numbers);
}

static void add_id(void **tree, uint64_t id)
{
    if (!id || has_id(tree, id)) return;
    folder_tree_add(tree, memcpy(folder_allocate(sizeof id), &id, sizeof id), folder_compare_numbers);
}

// Names without a dot count only for files that exist, and that no host of this job has made.
static bool has_secret_name(const struct folder_server *s, const char *name, const struct folder_entry *entry)
{
    if (!is_secret_name(name)) return false;
    return name[0] == '.' || (entry->mode && !S_ISDIR(entry->mode) && !has_id(&s->result_ids, entry->id));
}

void folder_access_add_result(struct folder_server *s, const char *name, uint64_t id)
{
    const bool is_starters = s->request && folder_host_is_own(s, s->request->host);
    if (!is_starters && is_secret_name(name)) add_id(&s->result_ids, id);
}

void folder_access_drop_result(struct folder_server *s, const char *path)
{
    char located[JOINED_SIZE];
    if (!s->result_ids || !is_secret_name(strrchr(path, '/') + 1)) return;
    const uint64_t id = folder_id_of(AT_FDCWD, folder_locate(s, path, located), AT_SYMLINK_NOFOLLOW);
    uint64_t *item = folder_tree_find(&s->result_ids, &id, folder_compare_numbers);
    if (item) (void)tdelete(item, &s->result_ids, folder_compare_numbers);
    free(item);
}

// The file then stays a secret under its other names, present or later. For a link, its target does.
static void remember_secret(struct folder_server *s, const struct folder_spot *at)
{
    add_id(&s->secret_ids, folder_id_of(at->folder, at->name, 0));
}

static uint32_t find_lenders_flags(struct folder_server *s, const struct folder_spot *at,
                                   const struct folder_entry *entry)
{
    const struct folder_rule *rule = folder_access_rule(s, at->path);
    const enum rule_access access = rule ? rule->access : at->watch->access;
    if (access == RULE_HIDDEN || (!rule && has_secret_name(s, at->name, entry))) {
        remember_secret(s, at);
        return ENTRY_DENIED;
    }
    if (has_id(&s->secret_ids, entry->id)) return ENTRY_DENIED;
    return access == RULE_READ || folder_is_present_in_cache(s, at->path, entry) ? ENTRY_READ_ONLY : 0;
}

// No secret folder may be watched, since lenders could then reach its files. A repository would name the wrong commit.
static bool is_open_to_starter(const struct folder_server *s, const struct folder_spot *at,
                               const struct folder_entry *entry)
{
    const struct folder_request *r = s->request;
    if (strcmp(at->name, ".git") == 0 || folder_name_is_staging(at->name)) return false;
    if (entry->mode) return !S_ISDIR(entry->mode);
    return r && (r->handle || r->message->type == FOLDER_OPEN);
}

uint32_t folder_access_flags(struct folder_server *s, const struct folder_host *host, const struct folder_spot *at,
                             const struct folder_entry *entry)
{
    const uint32_t flags = find_lenders_flags(s, at, entry);
    if (!folder_host_is_own(s, host)) return flags;
    return is_open_to_starter(s, at, entry) ? 0 : flags & ENTRY_DENIED;
}

static size_t gunzip_head(int fd, char *out, size_t capacity)
{
    gzFile file = gzdopen(fcntl(fd, F_DUPFD_CLOEXEC, 0), "rb");
    if (!file) return 0;
    const int size = gzread(file, out, (unsigned)capacity);
    gzclose(file);
    return size > 0 ? (size_t)size : 0;
}

static bool has_secret_content(struct folder_server *s, const struct folder_spot *at)
{
    char located[JOINED_SIZE];
    return mycel_secret_describe_content(folder_locate(s, at->path, located), gunzip_head);
}

uint64_t folder_access_live_folder(struct folder_server *s, const struct folder_spot *at)
{
    struct folder_entry live;
    if (folder_entry_stat(at->folder, at->name, &live) || !S_ISDIR(live.mode)) return 0;
    return find_lenders_flags(s, at, &live) & ENTRY_DENIED || has_secret_content(s, at) ? 0 : live.id;
}

int folder_access_check(struct folder_server *s, const struct folder_spot *at, enum rule_access wanted,
                        struct folder_entry *found)
{
    const struct folder_host *host = s->request ? s->request->host : NULL;
    const int error = folder_spot_stat(s, at, found);
    if (error) return error;
    if (found->flags & ENTRY_DENIED) return EACCES;
    const uint32_t flags = folder_access_flags(s, host, at, found);
    const bool has_content = found->mode && !S_ISLNK(found->mode) && !folder_frozen_find(s, at->path);
    const bool is_starters_file = folder_host_is_own(s, host) && S_ISREG(found->mode);
    if (flags & ENTRY_DENIED || (has_content && !is_starters_file && has_secret_content(s, at))) {
        // A host reads and lists ahead by itself.
        const bool is_programs_call = s->request && (wanted == RULE_WRITE || s->request->message->type == FOLDER_OPEN);
        if (is_programs_call) folder_server_note(s, s->request->host, NOTICE_SECRET, at->path, 0);
        return EACCES;
    }
    if (wanted != RULE_WRITE) return 0;
    return flags & ENTRY_READ_ONLY || folder_frozen_file(s, at->path) || folder_is_hidden(s, at->path) ? EROFS : 0;
}
