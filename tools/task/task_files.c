#include "tools/task/task_files.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "runs/task/task.h"
#include "node/sandbox/pack.h"
#include "tools/store/secrets.h"

// Adds the files that it names: one that is called so, whatever pattern that may be, or all that fit.
static bool find_files(struct task_list *found, const char *each)
{
    struct stat st;
    glob_t fitting;
    if (lstat(each, &st) == 0) {
        task_list_add(found, text_slice(each));
        return true;
    }
    const bool fits = glob(each, 0, NULL, &fitting) == 0;
    const size_t before = found->cell_count;
    for (size_t i = 0; fits && i < fitting.gl_pathc; i++)
        if (!secrets_leave_out(fitting.gl_pathv[i])) task_list_add(found, text_slice(fitting.gl_pathv[i]));
    globfree(&fitting);
    return found->cell_count > before;
}

// From the root on, without "." and "..".
static char *whole_path(const char *folder, const char *path)
{
    char *out = malloc(strlen(folder) + strlen(path) + 3), *to = out;
    check(out);
    const char *const pieces[] = {path[0] == '/' ? "" : folder, path};
    for (size_t i = 0; i < 2; i++)
        for (const char *part = pieces[i]; *(part += strspn(part, "/"));) {
            const size_t size = strcspn(part, "/");
            if (size == 2 && memcmp(part, "..", 2) == 0) {
                while (to > out && *--to != '/') continue;
            } else if (size != 1 || part[0] != '.') {
                *to++ = '/';
                memcpy(to, part, size);
                to += size;
            }
            part += size;
        }
    *to = '\0';
    return out;
}

// How much of `path` is a folder that holds the other, too: "/a/" of "/a/b" and "/a/c/d".
static size_t common(const char *path, size_t size, const char *other)
{
    size_t end = 0;
    for (size_t i = 0; i < size && path[i] == other[i]; i++)
        if (path[i] == '/') end = i + 1;
    return end;
}

static bool is_below(const char *path, const char *folder)
{
    const size_t size = strlen(folder);
    return strncmp(path, folder, size) == 0 && path[size] == '/';
}

struct named {
    const char *name;
    size_t at;
};

static int by_name(const void *a, const void *b)
{
    const struct named *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    return order ? order : (x->at > y->at) - (x->at < y->at);
}

// Several patterns may fit one file, which is one part all the same: where it comes first.
static void drop_doubles(struct task_parts *p)
{
    struct named *sorted = malloc(p->count * sizeof *sorted);
    check(sorted);
    for (size_t i = 0; i < p->count; i++) sorted[i] = (struct named){p->names[i], i};
    qsort(sorted, p->count, sizeof *sorted, by_name);
    for (size_t i = 1, first = 0; i < p->count; i++) {
        if (strcmp(sorted[i].name, sorted[first].name) != 0) {
            first = i;
            continue;
        }
        free(p->paths[sorted[i].at]);
        p->paths[sorted[i].at] = NULL;
    }
    free(sorted);
    size_t count = 0;
    for (size_t i = 0; i < p->count; i++) {
        if (!p->paths[i]) {
            free(p->names[i]);
            continue;
        }
        p->paths[count] = p->paths[i];
        p->names[count++] = p->names[i];
    }
    p->count = count;
}

static void name_files(struct task_parts *p, const struct task_list *found)
{
    char *here = get_current_dir_name();
    size_t lead = 0;
    bool inside = here;
    p->count = found->cell_count;
    p->paths = calloc(p->count, sizeof *p->paths);
    p->names = calloc(p->count, sizeof *p->names);
    check(p->paths && p->names);
    for (size_t i = 0; i < p->count; i++) {
        p->paths[i] = strdup(found->cells[i]);
        p->names[i] = whole_path(here ? here : "", found->cells[i]);
        check(p->paths[i]);
        inside = inside && is_below(p->names[i], here);
        const char *first = p->names[0];
        lead = common(first, i ? lead : strlen(first), p->names[i]);
    }
    if (inside) lead = strlen(here) + 1;
    for (size_t i = 0; i < p->count; i++) memmove(p->names[i], p->names[i] + lead, strlen(p->names[i] + lead) + 1);
    free(here);
    drop_doubles(p);
}

// A file that can be sent, under a name that stays in the program's folder.
static int check_file(const struct call *call, const char *path, const char *name)
{
    struct stat st;
    if (strlen(name) > INPUT_NAME_MAX) return task_refuse(call, "the name '%.200s..' is too long", name);
    if (stat(path, &st)) return task_refuse(call, "'%s' cannot be read", path);
    if (!S_ISREG(st.st_mode)) return task_refuse(call, "'%s' isn't a regular file", path);
    if (!pack_path_stays_inside(name)) return task_refuse(call, "invalid part name '%s'", path);
    return access(path, R_OK) ? task_refuse(call, "'%s' cannot be read: permission denied", path) : 0;
}

static int refuse_name(const struct call *call, const char *each)
{
    const bool is_number = !each[strspn(each, "0123456789.")], has_limit = !each[strspn(each, "0123456789-:,%")];
    const char *hint = is_number           ? "; numbers are given as 1-240"
                       : has_limit         ? "; numbers are given as 1-240, and a limit as --jobs N"
                       : strchr(each, ',') ? "; texts are given as --list a,b,c"
                                           : "";
    return task_refuse(call, "no file matches '%s'%s", each, hint);
}

int task_files_find(struct call *call, struct task_parts *p)
{
    struct task_list found = {0};
    const char *value;
    int status = 0;
    for (size_t i = 0; !status && (value = args_nth(&call->args, "each", i)); i++)
        if (!find_files(&found, value)) status = refuse_name(call, value);
    if (!status && (value = args_text(&call->args, "files", NULL))) status = task_list_of_lines(call, value, &found);
    if (!status && found.cell_count > TASK_PARTS_MAX)
        status = task_refuse(call, "a task has %d parts at most", TASK_PARTS_MAX);
    if (!status) name_files(p, &found);
    task_list_free(&found);
    for (size_t i = 0; !status && i < p->count; i++) status = check_file(call, p->paths[i], p->names[i]);
    return status;
}
