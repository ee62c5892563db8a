#include "node/task/film/render_places.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH_ROOM = 4096 };

static const char folder[] = "film";
static const char fonts[] = "/usr/share/fonts";

// Folders that belong to the system, or to the sandbox itself.
static const char *const taken[] = {"usr",    "bin", "sbin", "lib", "lib32", "lib64",
                                    "libx32", "etc", "proc", "dev", "sys",   "task"};

static bool is_below(const char *path, const char *top)
{
    const size_t size = strlen(top);
    return strncmp(path, top, size) == 0 && path[size] == '/';
}

bool render_place_allowed(const char *path)
{
    if (path[0] != '/') return false;
    const size_t size = strcspn(path + 1, "/");
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
        if (strlen(taken[i]) == size && strncmp(path + 1, taken[i], size) == 0) return is_below(path, fonts);
    return size > 0;
}

static bool add(struct render_places *p, const char *at)
{
    if (p->count == RENDER_PLACES_MAX) return true;
    struct sandbox_place *place = &p->list[p->count++];
    const size_t room = sizeof folder + strlen(at);
    *place = (struct sandbox_place){malloc(room), strdup(at)};
    if (place->name) snprintf(place->name, room, "%s%s", folder, at);
    return place->name && place->at;
}

// Adds everything in film/AT, each entry with its own name. /tmp belongs to the program: files from there are beside
// those that it writes.
static bool add_inner(struct render_places *p, const char *sent, const char *at)
{
    char path[PATH_ROOM];
    if (snprintf(path, sizeof path, "%s/%s%s", sent, folder, at) >= (int)sizeof path) return true;
    DIR *dir = opendir(path);
    bool good = true;
    for (const struct dirent *e = dir ? readdir(dir) : NULL; e && good; e = readdir(dir)) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        if (snprintf(path, sizeof path, "%s/%s", at, e->d_name) >= (int)sizeof path) continue;
        if (strcmp(path, "/tmp") == 0)
            good = add_inner(p, sent, path);
        else if (render_place_allowed(path))
            good = add(p, path);
    }
    if (dir) closedir(dir);
    return good;
}

bool render_places_find(struct render_places *p, const char *sent)
{
    char path[PATH_ROOM];
    *p = (struct render_places){0};
    const bool has_fonts = snprintf(path, sizeof path, "%s/%s%s", sent, folder, fonts) < (int)sizeof path &&
                           !access(path, F_OK) && !access(fonts, F_OK);
    return add_inner(p, sent, "") && (!has_fonts || add(p, fonts));
}

void render_places_free(struct render_places *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free(p->list[i].name);
        free(p->list[i].at);
    }
    p->count = 0;
}
