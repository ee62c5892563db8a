#include "node/job/mount/fuse/library.h"

#include <dlfcn.h>
#include <stddef.h>

#include "core/library.h"
#include "node/job/mount/programs.h"

struct folder_fuse libfuse;

// NULL: there is none, or it lacks a function.
static void *open_library(struct folder_fuse *functions)
{
    void *handle = library_open("libfuse3.so.3", "fuse_session_mount");
    if (!handle) handle = library_open("libfuse3.so.4", "fuse_session_mount");
    if (!handle) return NULL;
    bool is_whole = library_find(handle, "fuse_session_new", &functions->session_new);
#define FIND(name) is_whole &= library_find(handle, "fuse_" #name, &functions->name);
    FOLDER_FUSE_FUNCTIONS(FIND)
#undef FIND
    if (is_whole) return handle;
    dlclose(handle);
    return NULL;
}

bool folder_fuse_load(void)
{
    return open_library(&libfuse);
}

bool folder_has_library(void)
{
    struct folder_fuse functions;
    return open_library(&functions);
}
