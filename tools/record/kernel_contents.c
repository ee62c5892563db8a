#include "tools/record/kernel_contents.h"

#include <stdio.h>
#include <string.h>

#include "node/task/inputs.h"

static enum core_err wrong(struct record_folder *f, const char *what, const char *problem)
{
    snprintf(f->why, sizeof f->why, "%.400s: %s", what, problem);
    return CORE_ERR_VERIFY_FAILED;
}

static enum core_err load(struct record_folder *f, const struct core_hash *root, const char *what, struct slice *bytes)
{
    struct object_index index;
    if (!record_has(&f->record, root)) return wrong(f, what, "its object is missing");
    const enum core_err err = record_folder_object(f, root, &index, bytes);
    if (!err) object_index_free(&index);
    return err;
}

static enum core_err read_sources(struct kernel_contents *k, struct record_folder *f)
{
    struct kernel_sources *s = &k->sources;
    uint64_t bytes = 0;
    enum core_err err = load(f, &k->log.recipe, "the recipe", &s->encoded);
    if (!err && !kernel_recipe_read(&s->recipe, s->encoded)) err = wrong(f, "the recipe", "it is malformed");
    for (uint32_t i = 0; !err && i < s->recipe.file_count; i++) {
        err = load(f, &s->recipe.files[i].object, s->recipe.files[i].path, &s->texts[i]);
        if (!err) bytes += s->texts[i].size;
        if (bytes > KERNEL_RECIPE_BYTES_MAX) err = wrong(f, "the recipe", "its files are too large");
    }
    return err;
}

// The task's description names the list, and so the workers' signatures cover each input.
static enum core_err read_input(struct kernel_contents *k, struct record_folder *f, const struct task_inputs *list,
                                uint32_t argument)
{
    const struct kernel_argument *a = &k->log.task.plan.launch.arguments[argument];
    char name[32], what[KERNEL_NAME_SIZE + 16];
    uint32_t found = 0;
    snprintf(name, sizeof name, LAUNCHER_INPUT, argument);
    snprintf(what, sizeof what, "the input '%s'", a->name);
    for (uint32_t i = 0; i < list->sent_count; i++) {
        if (strcmp(list->sent[i].name, name) != 0) continue;
        k->input_objects[argument] = list->sent[i].object;
        found++;
    }
    if (found != 1) return wrong(f, what, "the task's list of files doesn't have it once");
    const enum core_err err = load(f, &k->input_objects[argument], what, &k->inputs[argument]);
    return err || k->inputs[argument].size == a->value ? err : wrong(f, what, "it has another size");
}

static enum core_err read_inputs(struct kernel_contents *k, struct record_folder *f)
{
    static const char what[] = "the task's list of files";
    const struct kernel_launch *launch = &k->log.task.plan.launch;
    struct task_inputs list;
    struct slice bytes;
    enum core_err err = load(f, &k->log.spec.inputs, what, &bytes);
    if (err) return err;
    err = task_inputs_read(bytes, &list);
    if (err && err != CORE_ERR_NO_MEMORY) err = wrong(f, what, "it is malformed");
    for (uint32_t i = 0; i < launch->count && !err; i++)
        if (kernel_is_sent(&launch->arguments[i])) err = read_input(k, f, &list, i);
    task_inputs_free(&list);
    return err;
}

enum core_err kernel_contents_read(struct kernel_contents *k, struct record_folder *f)
{
    enum core_err err = kernel_log_read(&k->log, &f->record, f->why);
    if (!err) err = read_sources(k, f);
    return err ? err : read_inputs(k, f);
}
