#include "tools/task/task_reach.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/path.h"
#include "runs/task/reach.h"
#include "node/task/inputs.h"
#include "node/sandbox/shown.h"
#include "tools/task/task_stream.h"

struct folders {
    char here[PATH_MAX];  // as the shell calls it, with its links
    char paths[REACH_FOLDERS_MAX][REACH_PATH_SIZE];
    char *real[REACH_FOLDERS_MAX];  // NULL: this machine doesn't have it
    size_t count;
    char workdir[REACH_PATH_SIZE];  // "": none
};

static int refuse(const struct call *call, const char *flag, const char *text, const char *wrong)
{
    char shown[200];
    snprintf(shown, sizeof shown, "%s", text);
    output_line(shown);
    output_error(&call->out, "USAGE", "--%s '%s' %s", flag, shown, wrong);
    return core_error_exit(CORE_ERR_USAGE);
}

static bool covers(const struct folders *f, const char *path)
{
    for (size_t i = 0; i < f->count; i++)
        if (path_is_within(path, f->paths[i])) return true;
    return false;
}

// A folder needn't exist on the machine that gives the task.
static int add_folder(const struct call *call, struct folders *f, const char *flag, const char *text, json_t *list)
{
    char given[PATH_MAX], whole[REACH_PATH_SIZE + 4], checked[SANDBOX_FOLDER_SIZE];
    bool writable;
    if (f->count == REACH_FOLDERS_MAX) return refuse(call, flag, text, "is one too many: a task names 32 folders");
    snprintf(given, sizeof given, "%s", text);
    const char *mode = shown_take_mode(given) ? ":rw" : ":ro";
    if (!path_make_clean(f->here, given, f->paths[f->count], REACH_PATH_SIZE))
        return refuse(call, flag, text, "is too long, or has a control character");
    snprintf(whole, sizeof whole, "%s%s", f->paths[f->count], mode);
    const char *wrong = shown_folder_read(whole, checked, &writable);
    if (wrong) return refuse(call, flag, text, wrong);
    if (json_array_append_new(list, json_string(whole))) return refuse(call, flag, text, "isn't valid UTF-8");
    f->real[f->count] = realpath(f->paths[f->count], NULL);
    f->count++;
    return 0;
}

static int read_folders(const struct call *call, struct folders *f, json_t *fields)
{
    const char *text, *workdir = args_text(&call->args, "workdir", NULL);
    char *here = get_current_dir_name();
    json_t *list = json_array();
    int status = 0;
    snprintf(f->here, sizeof f->here, "%s", here ? here : "/");
    free(here);
    for (size_t i = 0; !status && (text = args_nth(&call->args, "folder", i)); i++)
        status = add_folder(call, f, "folder", text, list);
    if (!status && workdir) {
        char given[PATH_MAX];
        snprintf(given, sizeof given, "%s", workdir);
        const bool writable = shown_take_mode(given);
        const bool fits = path_make_clean(f->here, given, f->workdir, sizeof f->workdir);
        if (!fits || writable || !covers(f, f->workdir)) status = add_folder(call, f, "workdir", workdir, list);
        if (!status && json_object_set_new(fields, "workdir", json_string(f->workdir)))
            status = refuse(call, "workdir", workdir, "isn't valid UTF-8");
    }
    if (f->count) json_object_set(fields, "folders", list);
    json_decref(list);
    return status;
}

// No message shows a value.
static int read_variables(const struct call *call, json_t *fields)
{
    const char *text;
    if (args_has(&call->args, "env")) json_object_set_new(fields, "env", json_object());
    for (size_t i = 0; (text = args_nth(&call->args, "env", i)); i++) {
        char name[REACH_NAMES_BYTES];
        const char *equals = strchrnul(text, '=');
        snprintf(name, sizeof name, "%.*s", (int)(equals - text), text);
        if (!task_variable_name_is_sound(name)) return refuse(call, "env", name, "is no name of letters, digits and _");
        const char *value = *equals ? equals + 1 : getenv(name);
        if (!value) return refuse(call, "env", name, "isn't set here; export it, or give NAME=VALUE");
        if (json_object_set_new(json_object_get(fields, "env"), name, json_string(value)))
            return refuse(call, "env", name, "has a value that isn't valid UTF-8");
    }
    return 0;
}

// A link that leads out of the folders would dangle in a sandbox, so its file is copied.
static bool stays_in_place(const struct folders *f, const char *path, const char *whole)
{
    char real[PATH_MAX];
    if (!covers(f, whole) || !aliases_are_same_file(path, whole) || !realpath(whole, real)) return false;
    for (size_t i = 0; i < f->count; i++)
        if (f->real[i] && path_is_within(real, f->real[i])) return true;
    return false;
}

static void place_files(const struct folders *f, struct task_parts *parts, bool *in_place)
{
    const bool works_here = strcmp(f->workdir, f->here) == 0;
    for (size_t i = 0; i < parts->count; i++) {
        char whole[INPUT_NAME_MAX + 1];
        in_place[i] =
            path_make_clean(f->here, parts->paths[i], whole, sizeof whole) && stays_in_place(f, parts->paths[i], whole);
        if (!in_place[i]) continue;
        const bool stays_relative = works_here && parts->paths[i][0] != '/' && path_is_within(whole, f->here);
        free(parts->names[i]);
        parts->names[i] = strdup(stays_relative ? whole + strlen(f->here) + 1 : whole);
        check(parts->names[i]);
    }
}

int task_reach_read(struct call *call, struct task_parts *parts, struct reach_flags *out)
{
    static struct folders f;
    memset(&f, 0, sizeof f);
    *out = (struct reach_flags){.fields = json_object()};
    if (args_has(&call->args, "network")) json_object_set_new(out->fields, "network", json_true());
    int status = read_folders(call, &f, out->fields);
    if (!status) status = read_variables(call, out->fields);
    if (!status && f.count && parts->paths) {
        out->in_place = calloc(parts->count, sizeof *out->in_place);
        check(out->in_place);
        place_files(&f, parts, out->in_place);
    }
    for (size_t i = 0; i < f.count; i++) free(f.real[i]);
    return status;
}

bool task_reach_is_writable(const struct args *args)
{
    const char *folder;
    for (size_t i = 0; (folder = args_nth(args, "folder", i)); i++)
        if (text_ends(text_slice(folder), ":rw")) return true;
    return text_ends(text_slice(args_text(args, "workdir", "")), ":rw");
}

void task_reach_free(struct reach_flags *flags)
{
    json_decref(flags->fields);
    free(flags->in_place);
}

bool task_reach_send(int to, const char *path, const char *name)
{
    uint8_t time[INPUT_TIME_SIZE];
    struct writer w = writer_over(time, sizeof time);
    struct stat st;
    if (stat(path, &st)) return false;
    write_u64(&w, (uint64_t)st.st_mtim.tv_sec);
    write_u32(&w, (uint32_t)st.st_mtim.tv_nsec);
    return task_stream_head(to, TASK_STREAM_PART | TASK_STREAM_IN_PLACE, (uint64_t)st.st_size, name) &&
           !file_write(to, (struct slice){time, sizeof time});
}
