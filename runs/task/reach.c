#include "runs/task/reach.h"

#include <string.h>

#include "core/hash.h"
#include "core/path.h"

static const char *next_text(struct slice list, size_t *at)
{
    if (*at >= list.size) return NULL;
    const char *text = (const char *)list.data + *at;
    *at += strlen(text) + 1;
    return text;
}

bool task_reach_next_folder(const struct task_reach *reach, size_t *at, struct task_folder *folder)
{
    const char *entry = next_text(reach->folders, at);
    if (entry) *folder = (struct task_folder){.path = entry + 1, .writable = entry[0] == REACH_WRITES};
    return entry;
}

const char *task_reach_next_variable(const struct task_reach *reach, size_t *at)
{
    return next_text(reach->variables, at);
}

bool task_reach_covers(const struct task_reach *reach, const char *path)
{
    struct task_folder folder;
    for (size_t at = 0; task_reach_next_folder(reach, &at, &folder);)
        if (path_is_within(path, folder.path)) return true;
    return false;
}

bool task_reach_is_empty(const struct task_reach *reach)
{
    return !reach->folders.size && !reach->network && !reach->variables.size;
}

bool task_reach_has_side_effects(const struct task_reach *reach)
{
    struct task_folder folder;
    for (size_t at = 0; task_reach_next_folder(reach, &at, &folder);)
        if (folder.writable) return true;
    return reach->network;
}

bool task_variable_name_is_sound(const char *name)
{
    static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789";
    const bool begins_with_digit = name[0] >= '0' && name[0] <= '9';
    return name[0] && !begins_with_digit && !name[strspn(name, allowed)];
}

static bool is_terminated(struct slice list)
{
    return !list.size || !list.data[list.size - 1];
}

static bool folders_are_sound(struct slice folders)
{
    const char *last = "", *entry;
    for (size_t at = 0, count = 0; (entry = next_text(folders, &at)); last = entry + 1) {
        if (entry[0] != REACH_READS && entry[0] != REACH_WRITES) return false;
        if (!path_is_clean(entry + 1) || strlen(entry + 1) >= REACH_PATH_SIZE) return false;
        if (++count > REACH_FOLDERS_MAX || strcmp(last, entry + 1) >= 0) return false;
    }
    return true;
}

static bool names_are_sound(struct slice names)
{
    const char *last = "", *name;
    for (size_t at = 0, count = 0; (name = next_text(names, &at)); last = name)
        if (++count > REACH_VARIABLES_MAX || !task_variable_name_is_sound(name) || strcmp(last, name) >= 0)
            return false;
    return true;
}

bool task_reach_is_sound(const struct task_reach *reach)
{
    if (!is_terminated(reach->folders) || !is_terminated(reach->variables) || !is_terminated(reach->workdir))
        return false;
    if (!folders_are_sound(reach->folders) || !names_are_sound(reach->variables)) return false;
    if (reach->values_hash.size != (reach->variables.size ? CORE_HASH_SIZE : 0)) return false;
    if (!reach->workdir.size) return true;
    const char *workdir = (const char *)reach->workdir.data;
    return strlen(workdir) + 1 == reach->workdir.size && path_is_clean(workdir) && task_reach_covers(reach, workdir);
}
