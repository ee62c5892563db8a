#include "hip/gpu/driver_library.h"

#include <dlfcn.h>
#include <glob.h>
#include <link.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/facts.h"

// The libraries of mycel's own toolkit are such scripts, and users are told to give its folder to ROCM_PATH.
static bool is_linker_script(const char *path)
{
    static const char mark[] = "/* GNU ld script";
    char start[sizeof mark] = "";
    FILE *file = fopen(path, "re");
    const bool is_read = file && fgets(start, sizeof start, file);
    if (file) fclose(file);
    return is_read && !strcmp(start, mark);
}

// The library of the highest version that matches the pattern. False: there is none.
static bool find_newest(const char *pattern, char out[ROCM_PATH_SIZE])
{
    glob_t found;
    *out = 0;
    if (glob(pattern, 0, NULL, &found)) return false;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        const bool is_library = strlen(path) < ROCM_PATH_SIZE && !access(path, F_OK) && !is_linker_script(path);
        if (is_library && strverscmp(path, out) > 0) snprintf(out, ROCM_PATH_SIZE, "%s", path);
    }
    globfree(&found);
    return *out;
}

// Newer releases of ROCm have a folder for each version. Without the developers' packages, a name ends with a number.
static bool find_in_rocm(const char *root, const char *name, char out[ROCM_PATH_SIZE])
{
    static const struct {
        const char *folder, *ending;
    } places[] = {{"lib", ""}, {"lib", ".[0-9]*"}, {"core/lib", "*"}, {"core-*/lib", "*"}};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        char pattern[2 * ROCM_PATH_SIZE];
        snprintf(pattern, sizeof pattern, "%s/%s/%s%s", root, places[i].folder, name, places[i].ending);
        if (find_newest(pattern, out)) return true;
    }
    return false;
}

void driver_rocm_library(const char *name, char out[ROCM_PATH_SIZE])
{
    const char *root = getenv("ROCM_PATH");
    if (root && *root && find_in_rocm(root, name, out)) return;
    if (!find_in_rocm("/opt/rocm", name, out)) snprintf(out, ROCM_PATH_SIZE, "/opt/rocm/lib/%s", name);
}

static void *_Atomic loaded[2];  // NVIDIA's, AMD's

void *driver_loaded(bool amd)
{
    return atomic_load(&loaded[amd]);
}

const char *driver_named_library(bool amd)
{
    const char *given = getenv(amd ? "MYCEL_HIP_LIBRARY" : "MYCEL_CUDA_LIBRARY");
    return given && *given ? given : NULL;
}

uint64_t driver_file_stamp(bool amd)
{
    struct link_map *map = NULL;
    struct stat st = {0};
    if (!driver_loaded(amd) || dlinfo(driver_loaded(amd), RTLD_DI_LINKMAP, (void *)&map)) return 0;
    (void)stat(map->l_name, &st);
    return ((uint64_t)st.st_ino << 32 ^ (uint64_t)st.st_ctime) | UINT64_C(1) << 63;
}

const char *const *driver_companions(bool amd)
{
    static const char *const of_nvidia[] = {"libnvidia-gpucomp.so.*", "libnvidia-fatbinaryloader.so.*",
                                            "libnvidia-ptxjitcompiler.so.*", "libnvidia-nvvm*.so.*", NULL};
    static const char *const of_amd[] = {"libamd_comgr.so*", "librocdxg.so*", NULL};
    return amd ? of_amd : of_nvidia;
}

// NVIDIA's driver asks the loader for its PTX compiler by name. Where the loader doesn't know the driver's folder, it
// finds only what is loaded already. The compiler has exit handlers, too, which must be older than ours.
static void load_companions(const char *driver)
{
    const char *slash = strrchr(driver, '/');
    if (!strcmp(driver, HIP_WSL_CUDA)) return;  // WSL2's knows where Windows keeps them
    if (dlopen("libnvidia-ptxjitcompiler.so.1", RTLD_LAZY | RTLD_LOCAL) || !slash) return;
    for (const char *const *name = driver_companions(false); *name; name++) {
        char pattern[2 * ROCM_PATH_SIZE];
        glob_t found;
        snprintf(pattern, sizeof pattern, "%.*s/%s", (int)(slash - driver), driver, *name);
        if (glob(pattern, 0, NULL, &found)) continue;
        for (size_t i = 0; i < found.gl_pathc; i++) (void)dlopen(found.gl_pathv[i], RTLD_LAZY | RTLD_LOCAL);
        globfree(&found);
    }
}

// A process has one libstdc++, and ZeroMQ has loaded the system's. The loader's error then ends with
// "version `GLIBCXX_3.4.32' not found (required by FOLDER/libamdhip64.so)".
static void explain_unloadable(const char *vendor, const char *error, char *why, size_t why_size)
{
    static const char required[] = "(required by ";
    const char *folder = strstr(error, required), *end = folder ? strrchr(folder, '/') : NULL;
    char newer[ROCM_PATH_SIZE];
    if (!end || !strstr(error, "libstdc++.so.6: version")) {
        snprintf(why, why_size, "%s's driver library cannot be loaded: %s; reinstall the driver", vendor, error);
        return;
    }
    folder += strlen(required);
    snprintf(newer, sizeof newer, "%.*s/libstdc++.so.6", (int)(end - folder), folder);
    snprintf(why, why_size, "%s's driver needs a newer libstdc++ than this system's: start mycel with LD_PRELOAD=%s",
             vendor,
             access(newer, R_OK) ? "FILE of a newer one, or install the driver's build for this system" : newer);
}

// The loader's error begins with the name that it hasn't found, or with the path of the file that it has refused.
static bool is_absent(const char *name, const char *error)
{
    char path[ROCM_PATH_SIZE];
    if (!strncmp(error, name, strlen(name)) && strstr(error, "cannot open shared object")) return true;
    snprintf(path, sizeof path, "%.*s", (int)strcspn(error, ":"), error);
    return is_linker_script(path);
}

void *driver_library_open(bool amd, char *why, size_t why_size)
{
    // AMD's library carries its major version in its name; the plain one comes with the developers' packages, and ROCm
    // tells the loader nothing of its own folder. Nor does Google's Kubernetes, of the folder where it mounts NVIDIA's.
    char rocm[ROCM_PATH_SIZE];
    driver_rocm_library("libamdhip64.so", rocm);
    static const char *const nvidia[] = {HIP_WSL_CUDA,  // in WSL2 another one would hide Windows'
                                         "libcuda.so.1", "/usr/local/nvidia/lib64/libcuda.so.1"};
    const char *const amds[] = {"libamdhip64.so", "libamdhip64.so.7", "libamdhip64.so.6", "libamdhip64.so.5", rocm};
    const char *given = driver_named_library(amd);
    const char *const *names = amd ? amds : nvidia;
    size_t count = amd ? sizeof amds / sizeof *amds : sizeof nvidia / sizeof *nvidia;
    if (given) {
        names = &given;
        count = 1;
    }
    for (size_t i = 0; i < count; i++) {
        // A driver has threads and state of its own: once there it stays.
        void *library = dlopen(names[i], RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
        if (library) {
            const bool first = atomic_exchange(&loaded[amd], library) != library;
            if (first && !amd) load_companions(names[i]);
            return library;
        }
        const char *error = dlerror();
        if (!given && error && is_absent(names[i], error)) continue;
        if (why_size && !*why) explain_unloadable(amd ? "AMD" : "NVIDIA", error ? error : names[i], why, why_size);
    }
    return NULL;
}
