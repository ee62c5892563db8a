#include "hip/launcher/libraries.h"

#include <dlfcn.h>
#include <fnmatch.h>
#include <glob.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/gpu/driver_library.h"

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

// The list has each name once. The first is the one that the loader would take.
static void add(struct launcher_libraries *all, const char *name, const char *path)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->of[i].name, name) == 0) return;
    if (all->count == LAUNCHER_LIBRARIES_MAX || !realpath(path, all->of[all->count].path)) return;
    snprintf(all->of[all->count++].name, sizeof all->of->name, "%s", name);
}

static const struct link_map *map_of(void *handle)
{
    struct link_map *map = NULL;
    return handle && !dlinfo(handle, RTLD_DI_LINKMAP, (void *)&map) ? map : NULL;
}

// Adds the libraries that a loaded one names in its dynamic section. `path` NULL: the program's.
static void add_needed(struct launcher_libraries *all, const char *path)
{
    void *handle = dlopen(path, RTLD_LAZY | RTLD_NOLOAD);
    const struct link_map *map = map_of(handle);
    uintptr_t names = 0;
    for (const ElfW(Dyn) *d = map ? map->l_ld : NULL; d && d->d_tag != DT_NULL; d++)
        if (d->d_tag == DT_STRTAB) names = d->d_un.d_ptr;
    if (names && names < map->l_addr) names += map->l_addr;  // the loader doesn't relocate a read-only section
    for (const ElfW(Dyn) *d = names ? map->l_ld : NULL; d && d->d_tag != DT_NULL; d++) {
        if (d->d_tag != DT_NEEDED) continue;
        const char *name = (const char *)(names + d->d_un.d_val);
        void *needed = dlopen(name, RTLD_LAZY | RTLD_NOLOAD);
        if (map_of(needed)) add(all, base_name(name), map_of(needed)->l_name);
        if (needed) dlclose(needed);
    }
    if (handle) dlclose(handle);
}

static void add_all_needed(struct launcher_libraries *all)
{
    for (size_t i = 0; i < all->count; i++) add_needed(all, all->of[i].path);  // the list grows meanwhile
}

void launcher_libraries_of_program(struct launcher_libraries *out)
{
    out->count = 0;
    add_needed(out, NULL);
    add_all_needed(out);
}

struct search {
    struct launcher_libraries *all;
    const char *pattern;
};

static int add_if_matching(struct dl_phdr_info *info, size_t size, void *context)
{
    (void)size;
    const struct search *s = context;
    if (!fnmatch(s->pattern, base_name(info->dlpi_name), 0)) add(s->all, base_name(info->dlpi_name), info->dlpi_name);
    return 0;
}

void launcher_libraries_add_loaded(struct launcher_libraries *all, const char *pattern)
{
    dl_iterate_phdr(add_if_matching, &(struct search){all, pattern});
}

// A companion isn't always loaded: NVIDIA's driver needs no compiler for code that is in its cache.
static void add_companions(struct launcher_libraries *all, const char *driver, const char *pattern)
{
    char beside[PATH_MAX];
    glob_t found;
    launcher_libraries_add_loaded(all, pattern);
    snprintf(beside, sizeof beside, "%.*s%s", (int)(base_name(driver) - driver), driver, pattern);
    if (glob(beside, 0, NULL, &found)) return;
    for (size_t i = 0; i < found.gl_pathc; i++) add(all, base_name(found.gl_pathv[i]), found.gl_pathv[i]);
    globfree(&found);
}

void launcher_libraries_of_driver(bool amd, struct launcher_libraries *out)
{
    const struct link_map *driver = map_of(driver_loaded(amd));
    out->count = 0;
    if (driver) add(out, base_name(driver->l_name), driver->l_name);
    if (!out->count) return;
    for (const char *const *pattern = driver_companions(amd); *pattern; pattern++)
        add_companions(out, driver->l_name, *pattern);
    add_all_needed(out);
}
