#include "node/sandbox/shown.h"

#include <dirent.h>
#include <pwd.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/path.h"

enum { FIRST_PERSON_UID = 1000 };

#define COUNT(array) (sizeof(array) / sizeof *(array))

// Folders with the machine's sockets, devices and processes. Nothing inside them is shown either.
static const char *const system_folders[] = {"/run", "/proc", "/sys", "/dev"};
static const char *const system_types[] = {"proc", "sysfs", "devtmpfs", "devpts", "cgroup", "cgroup2"};
static const char is_system[] = "has this machine's sockets, devices or processes, and can't be lent";

// ---- a folder as text ----

bool shown_take_mode(char *text)
{
    char *mode = strrchr(text, ':');
    const bool writable = mode && strcmp(mode, ":rw") == 0;
    if (writable || (mode && strcmp(mode, ":ro") == 0)) *mode = 0;
    return writable;
}

static const char *refuse_by_name(const char *path)
{
    if (strcmp(path, "/") == 0 || strcmp(path, "/tmp") == 0) return is_system;
    for (size_t i = 0; i < COUNT(system_folders); i++)
        if (path_is_within(path, system_folders[i])) return is_system;
    return path_is_within(path, "/task") ? "is the place of a part's own folder" : NULL;
}

const char *shown_folder_read(const char *text, char path[SANDBOX_FOLDER_SIZE], bool *writable)
{
    char whole[SANDBOX_FOLDER_SIZE];
    const char *home = getenv("HOME");
    const bool at_home = text[0] == '~' && (!text[1] || strchr("/:", text[1])) && home;
    if (snprintf(whole, sizeof whole, "%s%s", at_home ? home : "", text + at_home) >= (int)sizeof whole)
        return "is too long";
    *writable = shown_take_mode(whole);
    if (whole[0] != '/') return "must begin with / or ~/";
    if (!path_make_clean("/", whole, path, SANDBOX_FOLDER_SIZE)) return "has a control character";
    return refuse_by_name(path);
}

// ---- hidden and guarded paths ----

struct survey {
    struct shown *shown;
    struct mount_table mounts;
};

// Adds FOLDER/NAME, if it exists.
static void add(struct survey *s, struct path_list *to, const char *folder, const char *name, const char *what)
{
    char path[PATH_MAX], real[PATH_MAX];
    if (!folder || snprintf(path, sizeof path, "%s/%s", folder, name) >= PATH_MAX) return;
    if (aliases_resolve(path, real, &s->shown->guarded, "a link to a folder that programs mustn't change"))
        aliases_add(&s->mounts, real, to == &s->shown->hidden, to, what);
}

// Keys are often links into a folder of dotfiles.
static void hide_ssh(struct survey *s, const char *home)
{
    static const char what[] = "ssh's keys";
    char path[PATH_MAX];
    if (!home || snprintf(path, sizeof path, "%s/.ssh", home) >= PATH_MAX) return;
    DIR *dir = opendir(path);
    for (const struct dirent *e; dir && (e = readdir(dir));)
        if (e->d_name[0] != '.' && (e->d_type == DT_LNK || e->d_type == DT_UNKNOWN))
            add(s, &s->shown->hidden, path, e->d_name, what);
    if (dir) closedir(dir);
}

static void hide_place(struct survey *s, const char *const homes[2], const char *variable, const char *path,
                       const char *what)
{
    add(s, &s->shown->hidden, variable[0] ? getenv(variable) : "", path, what);
    if (strcmp(variable, "HOME") == 0) add(s, &s->shown->hidden, homes[1], path, what);
}

static void survey_hidden(struct survey *s, const struct sandbox_reach *reach, const char *const homes[2])
{
    static const char peers[] = "a peer's own files";
    struct path_list *hidden = &s->shown->hidden;
    char sockets[32];
    for (size_t i = 0; i < reach->hidden_count; i++) add(s, hidden, reach->hidden[i], "", peers);
#define SECRET_PLACE(variable, path, description) hide_place(s, homes, variable, path, description);
#include "core/secret_places.def"
#undef SECRET_PLACE
    for (size_t i = 0; i < 2; i++) hide_ssh(s, homes[i]);
    // The sockets of this user's other peers (client/control.h).
    snprintf(sockets, sizeof sockets, "mycel-%lu", (unsigned long)getuid());
    add(s, hidden, "/tmp", sockets, peers);
    const char *runtime = getenv("XDG_RUNTIME_DIR");
    if (runtime && runtime[0] == '/' && strcmp(runtime, "/tmp") != 0) add(s, hidden, runtime, "", "a user's sockets");
    for (size_t i = 0; i < COUNT(system_folders); i++) add(s, hidden, system_folders[i], "", "the system's files");
    for (const struct mount_entry *m = s->mounts.items; m < s->mounts.items + s->mounts.count; m++)
        for (size_t i = 0; i < COUNT(system_types); i++)
            if (strcmp(m->type, system_types[i]) == 0) path_list_add(hidden, m->at, "the system's files");
}

// A directory service may have too many users to list, so only /etc/passwd is read.
static void survey_guarded(struct survey *s, const char *const homes[2])
{
    static const char a_home[] = "a user's home", program[] = "mycel's program";
    struct path_list *guarded = &s->shown->guarded;
    char text[4096], own[PATH_MAX];
    struct passwd entry, *found;
    for (size_t i = 0; i < 2; i++) add(s, guarded, homes[i], "", a_home);
    add(s, guarded, "/home", "", a_home);
    FILE *users = fopen("/etc/passwd", "re");
    while (users && fgetpwent_r(users, &entry, text, sizeof text, &found) == 0)
        if (!entry.pw_uid || (entry.pw_uid >= FIRST_PERSON_UID && entry.pw_uid < SANDBOX_UID))
            add(s, guarded, entry.pw_dir, "", a_home);
    if (users) fclose(users);
    const ssize_t size = readlink("/proc/self/exe", own, sizeof own - 1);
    own[size > 0 ? size : 0] = 0;
    char *slash = strrchr(own, '/');
    if (slash) *slash = 0;  // its folder: an upgrade may have replaced the file
    add(s, guarded, own, "", program);
    add(s, guarded, own, "../lib/mycel", program);
    add(s, guarded, homes[0], ".local/bin/mycel", program);
    add(s, guarded, "/usr/bin", "", "the sandbox's programs");
}

// ---- verdicts ----

// Root's programs run as the user nobody.
static bool may_use(const char *path, int rights)
{
    struct stat st;
    if (access(path, rights)) return false;
    if (geteuid() != 0) return true;
    if (stat(path, &st)) return false;
    const mode_t bits = st.st_mode >> (st.st_uid == SANDBOX_UID ? 6 : st.st_gid == SANDBOX_UID ? 3 : 0);
    return ((int)bits & rights) == rights;
}

static bool is_strictly_within(const char *path, const char *folder)
{
    return path_is_within(path, folder) && strcmp(path, folder) != 0;
}

static enum shown_verdict say(struct shown_folder *f, enum shown_verdict verdict, const char *why)
{
    snprintf(f->why, sizeof f->why, "%s", why);
    return verdict;
}

static enum shown_verdict refuse_writing(struct shown_folder *f, const char *what, const char *path)
{
    snprintf(f->why, sizeof f->why, "can't be writable: it holds %s, %.100s", what, path);
    return SHOWN_REFUSED;
}

static enum shown_verdict judge_writable(struct shown *s, size_t count, struct shown_folder *f)
{
    const char *slash = strrchr(f->real, '/');
    if (slash - f->real == (ptrdiff_t)strlen("/home") && path_is_within(f->real, "/home")) {
        // A home that /etc/passwd doesn't list, unless it is a group's folder.
        struct stat st;
        char profile[PATH_MAX + 16];
        snprintf(profile, sizeof profile, "%s/.bashrc", f->real);
        if (lstat(profile, &st) == 0) return refuse_writing(f, "a user's home", f->real);
    }
    for (const struct path_entry *e = s->guarded.items; e && e < s->guarded.items + s->guarded.count; e++)
        if (path_is_within(e->path, f->real)) return refuse_writing(f, e->what, e->path);
    for (const struct shown_folder *other = s->folders; other < s->folders + count; other++)
        if (other->real[0] && is_strictly_within(other->real, f->real))
            return refuse_writing(f, "another lent folder", other->real);
    return SHOWN_FITS;
}

static enum shown_verdict judge(struct shown *s, const struct sandbox_reach *reach, size_t index)
{
    struct shown_folder *f = &s->folders[index];
    const struct sandbox_folder *lent = &reach->folders[index];
    struct stat st;
    if (!f->real[0]) return say(f, SHOWN_ABSENT, "doesn't exist");
    if (refuse_by_name(f->real)) return say(f, SHOWN_REFUSED, refuse_by_name(f->real));
    if (aliases_are_same_file(f->real, "/") || aliases_are_same_file(f->real, "/tmp"))
        return say(f, SHOWN_REFUSED, is_system);
    for (const struct path_entry *e = s->hidden.items; e < s->hidden.items + s->hidden.count; e++) {
        if (!path_is_within(f->real, e->path)) continue;
        snprintf(f->why, sizeof f->why, "can't be lent: %.100s has %s", e->path, e->what);
        return SHOWN_REFUSED;
    }
    if (stat(f->real, &st) || !S_ISDIR(st.st_mode)) return say(f, SHOWN_REFUSED, "isn't a folder");
    if (lent->lent_writable && judge_writable(s, reach->folder_count, f)) return SHOWN_REFUSED;
    if (may_use(f->real, lent->writable ? W_OK | X_OK : X_OK)) return SHOWN_FITS;
    snprintf(f->why, sizeof f->why, "can't be %s by %s", lent->writable ? "written" : "read",
             geteuid() ? "the peer's user" : "nobody, as whom root's parts run");
    return SHOWN_ABSENT;
}

// ---- mounts ----

static void add_mount(struct shown *s, struct shown_mount mount)
{
    struct shown_mount *grown = realloc(s->mounts, (s->mount_count + 1) * sizeof *grown);
    s->places.failed |= !grown;
    if (!grown) return;
    s->mounts = grown;
    s->mounts[s->mount_count++] = mount;
}

// The innermost shown folder that holds the path, of equal ones a writable one. SIZE_MAX: none does.
static size_t holder_of(const struct shown *s, const struct sandbox_reach *reach, const char *path)
{
    size_t best = SIZE_MAX, best_rank = 0;
    for (size_t i = 0; i < reach->folder_count; i++) {
        const size_t rank = 2 * strlen(s->folders[i].real) + reach->folders[i].writable;
        if (s->folders[i].verdict != SHOWN_FITS || !path_is_within(path, s->folders[i].real) || rank < best_rank)
            continue;
        best = i;
        best_rank = rank;
    }
    return best;
}

// Adds the folders between a shown one and a hidden path to the places, if `pins`. False: programs can't pass them, and
// neither can bubblewrap.
static bool pass_folders(struct shown *s, const char *from, const char *hidden, bool pins)
{
    char above[PATH_MAX];
    for (const char *slash = hidden + strlen(from); (slash = strchr(slash + 1, '/'));) {
        snprintf(above, sizeof above, "%.*s", (int)(slash - hidden), hidden);
        if (geteuid() == 0 && !may_use(above, X_OK)) return false;
        if (pins) path_list_add(&s->places, above, NULL);
    }
    return true;
}

static bool is_inside_hidden(const struct shown *s, const char *path)
{
    for (size_t i = 0; i < s->hidden.count; i++)
        if (is_strictly_within(path, s->hidden.items[i].path)) return true;
    return false;
}

// A lent path with a symbolic link on its way becomes a link to the real one, unless a lent folder holds that link.
static bool needs_link(const struct shown *s, const struct sandbox_reach *reach, size_t index)
{
    const char *path = reach->folders[index].path;
    if (strcmp(path, s->folders[index].real) == 0) return false;
    for (size_t i = 0; i < reach->folder_count; i++) {
        const bool is_repeated = i < index && strcmp(path, reach->folders[i].path) == 0;
        if (s->folders[i].verdict == SHOWN_FITS && (is_repeated || is_strictly_within(path, reach->folders[i].path)))
            return false;
    }
    return holder_of(s, reach, path) == SIZE_MAX;
}

static void plan_mounts(struct shown *s, const struct sandbox_reach *reach)
{
    for (size_t i = 0; i < reach->folder_count; i++)
        if (s->folders[i].verdict == SHOWN_FITS) path_list_add(&s->places, s->folders[i].real, NULL);
    for (struct path_entry *e = s->hidden.items; e < s->hidden.items + s->hidden.count; e++) {
        const size_t folder = holder_of(s, reach, e->path);
        const bool needs_cover = folder != SIZE_MAX && !is_inside_hidden(s, e->path) &&
                                 pass_folders(s, s->folders[folder].real, e->path, reach->folders[folder].writable);
        if (!needs_cover) e->what = NULL;
    }
    path_list_sort(&s->places);
    for (const struct path_entry *e = s->places.items; e && e < s->places.items + s->places.count; e++) {
        const size_t folder = holder_of(s, reach, e->path);
        add_mount(s, (struct shown_mount){reach->folders[folder].writable ? SHOWN_WRITE : SHOWN_READ, folder, e->path});
    }
    for (const struct path_entry *e = s->hidden.items; e < s->hidden.items + s->hidden.count; e++) {
        struct stat st;
        if (e->what && lstat(e->path, &st) == 0)
            add_mount(s, (struct shown_mount){S_ISDIR(st.st_mode) ? SHOWN_HIDE_FOLDER : SHOWN_HIDE_FILE, 0, e->path});
    }
    for (size_t i = 0; i < reach->folder_count; i++)
        if (s->folders[i].verdict == SHOWN_FITS && needs_link(s, reach, i))
            add_mount(s, (struct shown_mount){SHOWN_LINK, i, reach->folders[i].path});
}

struct shown *shown_plan(const struct sandbox_reach *reach)
{
    struct shown *s = calloc(1, sizeof *s);
    struct survey survey = {.shown = s};
    struct passwd entry, *user = NULL;
    char text[4096];
    bool any_writable = false;
    if (!s || !mount_table_open(&survey.mounts)) {
        mount_table_close(&survey.mounts);
        free(s);
        return NULL;
    }
    (void)getpwuid_r(geteuid(), &entry, text, sizeof text, &user);  // a container's user may have no entry
    const char *const homes[2] = {getenv("HOME"), user ? user->pw_dir : NULL};
    for (size_t i = 0; i < reach->folder_count; i++) any_writable |= reach->folders[i].lent_writable;
    if (any_writable) survey_guarded(&survey, homes);
    survey_hidden(&survey, reach, homes);
    mount_table_close(&survey.mounts);
    for (size_t i = 0; i < reach->folder_count; i++)
        if (!aliases_resolve(reach->folders[i].path, s->folders[i].real, &s->guarded, "a link to a lent folder"))
            s->folders[i].real[0] = 0;
    for (size_t i = 0; i < reach->folder_count; i++) s->folders[i].verdict = judge(s, reach, i);
    plan_mounts(s, reach);
    if (!s->hidden.failed && !s->guarded.failed && !s->places.failed) return s;
    shown_free(s);
    return NULL;
}

void shown_free(struct shown *s)
{
    if (!s) return;
    path_list_free(&s->hidden);
    path_list_free(&s->guarded);
    path_list_free(&s->places);
    free(s->mounts);
    free(s);
}

bool shown_lacks(const struct shown *s, const struct sandbox_reach *reach, char *why, size_t size)
{
    for (size_t i = 0; i < reach->folder_count; i++) {
        if (!reach->folders[i].needed || s->folders[i].verdict == SHOWN_FITS) continue;
        snprintf(why, size, "lends %.60s, but it %s", reach->folders[i].path, s->folders[i].why);
        return true;
    }
    return false;
}
