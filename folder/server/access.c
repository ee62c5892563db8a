// Access rules of the server: the shared folders, their read-only parts, and secrets (docs/reference/secret-files.md).
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "client/secret_files.h"
#include "core/path.h"
#include "folder/server/state.h"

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
    add_rule(s, path, access)->is_mount = is_mount;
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
}

// ---- secrets ----

// As FILE in python/mycel/_scripts/_launch_secrets.py. Names without a dot count only for files that exist.
static bool has_secret_name(const char *name, uint32_t mode)
{
    static const char drafts[] = PASSING_PREFIX "*";
    static const char *const patterns[] = {".env", ".env.*", ".netrc", ".git",          ".git-credentials",
                                           ".ssh", ".aws",   "token",  "stored_tokens", "kaggle.json",
                                           drafts};
    if (name[0] != '.' && (!mode || S_ISDIR(mode))) return false;
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (patterns[i][0] == name[0] && fnmatch(patterns[i], name, 0) == 0) return true;
    return false;
}

static bool is_known_secret(const struct folder_server *s, uint64_t id)
{
    return folder_tree_find(&s->secret_ids, &id, folder_compare_numbers);
}

// The file then stays a secret under its other names, present or later. For a link, its target does.
static void remember_secret(struct folder_server *s, const struct folder_spot *at)
{
    const uint64_t id = folder_id_of(at->folder, at->name, 0);
    if (!id || is_known_secret(s, id)) return;
    folder_tree_add(&s->secret_ids, memcpy(folder_allocate(sizeof id), &id, sizeof id), folder_compare_numbers);
}

uint32_t folder_access_flags(struct folder_server *s, const struct folder_spot *at, const struct folder_entry *entry)
{
    const struct folder_rule *rule = folder_access_rule(s, at->path);
    const enum rule_access access = rule ? rule->access : at->watch->access;
    if (access == RULE_HIDDEN || (!rule && has_secret_name(at->name, entry->mode))) {
        remember_secret(s, at);
        return ENTRY_DENIED;
    }
    if (is_known_secret(s, entry->id)) return ENTRY_DENIED;
    return access == RULE_READ ? ENTRY_READ_ONLY : 0;
}

static size_t gunzip_head(int fd, char *out, size_t capacity)
{
    gzFile file = gzdopen(fcntl(fd, F_DUPFD_CLOEXEC, 0), "rb");
    if (!file) return 0;
    const int size = gzread(file, out, (unsigned)capacity);
    gzclose(file);
    return size > 0 ? (size_t)size : 0;
}

int folder_access_check(struct folder_server *s, const struct folder_spot *at, enum rule_access wanted,
                        struct folder_entry *found)
{
    const int error = folder_entry_stat(at->folder, at->name, found);
    if (error) return error;
    if (found->flags & ENTRY_DENIED) return EACCES;
    const uint32_t flags = folder_access_flags(s, at, found);
    const bool has_content = found->mode && !S_ISLNK(found->mode);
    if (flags & ENTRY_DENIED || (has_content && mycel_secret_describe(at->path, gunzip_head))) {
        if (s->request->message->type == FOLDER_OPEN) folder_server_note(s, s->request->host, NOTICE_SECRET, at->path);
        return EACCES;
    }
    return wanted == RULE_WRITE && flags & ENTRY_READ_ONLY ? EROFS : 0;
}
