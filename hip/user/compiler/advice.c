#include "hip/user/compiler/advice.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "hip/user/ir/ir.h"

#define TOGETHER "it shows which threads run together, which differs between devices; "

static const char small_floats[] = "half half2 __half* __half_raw *_bfloat16* __nv_fp8* __hip_fp8* rocblas_half";
static const char other_types[] = "cudaTextureObject_t hipTextureObject_t cudaSurfaceObject_t hipSurfaceObject_t "
                                  "cu*Complex hip*Complex curandState* hiprandState*";

// Patterns as for file names, separated by spaces. The first that fits counts.
static const struct {
    const char *names, *advice;
} refusals[] = {
    {"__nv_fp8* __hip_fp8* rocblas_half", "use half or float"},
    {"__activemask coalesced_threads coalesced_group binary_partition labeled_partition",
     TOGETHER "name them by a condition: __ballot_sync(~0u, condition)"},
    {"__smid __nanosleep wall_clock64 __clock* clock_t", "the time and place of a thread differ between devices"},
    {"__threadfence_* __builtin_amdgcn_fence", "blocks never wait for each other; within one, use __syncthreads()"},
    {"__match_a* match_any match_all __reduce_*_sync", "write it with __shfl_sync and __ballot_sync"},
    {"tex[123]D* texCubemap* texture surf[123]D* surface *TextureObject_t *SurfaceObject_t",
     "pass the image as a pointer, and index it"},
    {"rocrand*", "use hiprand, or mycel_random(seed, index)"},
    {"rocprim thrust", "use CUB's sums and scans, shuffles, or cooperative_groups::reduce"},
    {"nvcuda wmma rocwmma __builtin_amdgcn_mfma* __builtin_amdgcn_wmma*",
     "matrix units round differently on each device: write the loops with fmaf"},
    {"__builtin_amdgcn_* __nvvm_* __ockl_* __ocml_*", "it exists on one kind of device only: write it in C++"},
    {"cuda memcpy_async __pipeline_*", "copy by assignments, wait by __syncthreads(), and use atomicAdd and its like"},
    {"complex", "use cuComplex.h or hip/hip_complex.h"},
    {"__*_r[zud]", "floats are rounded to the nearest: use the form with _rn"},
    {"__v[a-z]*[24] __dp2a*", "write it for each byte or half of the word"},
    {"lgamma* tgamma* erfinv* erfcinv* erfcx* normcdfinv* [jy][01n] [jy][01n]f cyl_bessel* norm[34]d* rnorm* rhypot*",
     "mycel has no version with the same bits on all devices: write it with exp, log, sqrt and fma"},
    {"free fprintf puts exit", "a kernel has no heap, no files and no output but its arguments"},
    {"cuda[A-Z]* hip[A-Z]*", "it belongs to the host's runtime; launch one kernel after the other from Python or C"},
};

// These come with their headers in a file that compiles whole, but the cutter doesn't know them.
static const char whole_names[] =
    "half half2 __half* *bfloat16* *2half* __low2* __high2* __halves2* __h[a-z]* h2[a-z]* hexp "
    "hlog hsqrt hrsqrt curand* hiprand* cub hipcub *Complex cuC[a-z]* hipC[a-z]*";

// Errors of Clang whose first quote is a name that it doesn't know.
static const char *const unknown_name_errors[] = {"use of undeclared identifier '",
                                                  "unknown type name '",
                                                  "no member named '",
                                                  "no type named '",
                                                  "no template named '",
                                                  "no matching function for call to '",
                                                  "no matching member function for call to '"};

static bool fits(const char *name, const char *patterns)
{
    char pattern[KERNEL_NAME_SIZE];
    for (size_t size; *patterns; patterns += size + strspn(patterns + size, " ")) {
        size = strcspn(patterns, " ");
        snprintf(pattern, sizeof pattern, "%.*s", (int)size, patterns);
        if (!fnmatch(pattern, name, 0)) return true;
    }
    return false;
}

bool advice_is_type(const char *name)
{
    return fits(name, small_floats) || fits(name, other_types);
}

// Writes what replaces the message. Returns whether it is about a function of the host.
static bool write_message(FILE *to, const char *message, const struct advice_facts *facts)
{
    const char *hosts = facts->hosts, *missing = facts->missing;
    char name[KERNEL_NAME_SIZE] = "", called[KERNEL_NAME_SIZE + 2];
    for (size_t i = 0; i < sizeof unknown_name_errors / sizeof *unknown_name_errors; i++) {
        const char *at = message + strlen(unknown_name_errors[i]);
        if (ir_starts(message, unknown_name_errors[i])) snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "'"), at);
    }
    snprintf(called, sizeof called, "%s()", name);
    const bool is_unknown = *name && !ir_starts(message, "no matching");
    const bool is_hosts_function = *name && ir_among(called, hosts);
    const char *advice = NULL;
    for (size_t i = 0; is_unknown && !advice && i < sizeof refusals / sizeof *refusals; i++)
        if (fits(name, refusals[i].names)) advice = refusals[i].advice;
    if (is_unknown && is_hosts_function)
        fprintf(to, "%s is host code: mark it __device__", name);
    else if (is_unknown && ir_among(name, hosts))
        fprintf(to, "%s is a variable of the host: make it const, or an argument", name);
    else if (advice)
        fprintf(to, "%s isn't offered: %s", name, advice);
    else if (is_unknown && fits(name, whole_names))
        fprintf(to, "%s needs its header, in a file that compiles whole, and this one doesn't: %s%.*s", name,
                *missing ? "it lacks " : "", (int)strcspn(*missing ? missing : facts->whole, "\n"),
                *missing ? missing : facts->whole);
    else if (is_unknown && strstr(message, "in namespace 'std'"))
        fprintf(to, "std::%s isn't offered: of the standard library, kernels have math, limits and type traits", name);
    else if (strstr(message, "'mycel_chosen'"))
        fputs("--name doesn't name one instance of this template: give all of its arguments, as in 'k<float, 4>'", to);
    else if (is_unknown && *missing)
        fprintf(to, "%s; these headers weren't found: %s. Name their folder with -I", message, missing);
    else
        fputs(message, to);
    return is_hosts_function;
}

bool advice_give(char log[KERNEL_LOG_SIZE], const struct advice_facts *facts)
{
    char before[KERNEL_LOG_SIZE], *rest = memcpy(before, log, sizeof before);
    FILE *to = fmemopen(log, KERNEL_LOG_SIZE - 1, "w");
    uint32_t errors = 0;
    bool blames_host = false;
    if (!to) return false;
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *message = strstr(line, " error: ");
        // The driver's own line stands at the kernel's. It is left out, with the marks under it, and its note.
        const bool shows_driver = rest && memmem(rest, strcspn(rest, "\n"), "MYCEL_KERNEL", 12);
        for (int k = 0; k < 2 && shows_driver; k++) (void)strsep(&rest, "\n");
        if (shows_driver && !message) continue;
        if (message) message += strlen(" error: ");
        fprintf(to, "%s%.*s", line == before ? "" : "\n", message ? (int)(message - line) : (int)strlen(line), line);
        if (message) blames_host |= write_message(to, message, facts) && !errors;
        errors += message != NULL;
    }
    fclose(to);
    log[KERNEL_LOG_SIZE - 1] = 0;
    return blames_host;
}
