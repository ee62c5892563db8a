// Titles of a program's kernels in the profile (client/profiler.h). Kernels that share a name, as a template's
// instances do, are told apart by their demangled names.
#include <ctype.h>
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "hip/toolkit/host.h"

static bool has_namesake(const struct host *h, const struct host_kernel *kernel)
{
    for (const struct host_unit *u = h->units; u; u = u->next)
        for (const struct host_kernel *k = u->kernels; k < u->kernels + u->kernel_count; k++)
            if (strcmp(k->name, kernel->name) == 0 && strcmp(k->mangled, kernel->mangled) != 0) return true;
    return false;
}

// NULL: the system has no C++ library, or that can't read the name.
static char *demangle_name(const char *mangled)
{
    char *(*demangle)(const char *name, char *buffer, size_t *size, int *status);
    void *library = dlopen("libstdc++.so.6", RTLD_LAZY | RTLD_NODELETE);
    if (!library) return NULL;
    *(void **)&demangle = dlsym(library, "__cxa_demangle");
    dlclose(library);
    return demangle ? demangle(mangled, NULL, NULL, &(int){0}) : NULL;
}

// A lambda's name has all parameters of the function around it.
static void copy_without_parameters(char *to, const char *from)
{
    char before = ' ';
    for (uint32_t depth = 0; *from; before = *from++) {
        const bool follows_name = isalnum((unsigned char)before) || before == '_' || before == '>';
        if (*from == '(' && (depth || follows_name))
            depth++;
        else if (depth)
            depth -= *from == ')';
        else
            *to++ = *from;
    }
    *to = 0;
}

char *host_make_title(const struct host *h, const struct host_kernel *k)
{
    static const char result[] = "void ";  // only a template's name has it
    if (!has_namesake(h, k)) return strdup(k->name);
    char *title = demangle_name(k->mangled);
    if (!title) return strdup(k->mangled);
    if (strncmp(title, result, strlen(result)) == 0) copy_without_parameters(title, title + strlen(result));
    return title;
}
