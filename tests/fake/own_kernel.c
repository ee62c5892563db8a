#include "tests/fake/own_kernel.h"

#include <elf.h>
#include <signal.h>
#include <string.h>

#include "llm/hip/gpu/gpu_args.h"
#include "tests/fake/emulator.h"
#include "tests/fake/gfx942.h"
#include "tests/fake/run.h"

struct fake_kernel own_kernels[GPU_KERNEL_COUNT + 1];

static uint32_t running;  // the kernel whose source runs

static void run_source(const char *parameters)
{
    emulated_kernel(running, parameters);
}

// The target that an image names, until the next call: "sm_80", "gfx1100".
static const char *target_of(const void *image, bool amd)
{
    static char target[16];
    const char *before = amd ? "amdgcn-amd-amdhsa--" : ".target ";
    const char *at = memmem(image, amd ? ((const Elf64_Ehdr *)image)->e_shoff : strlen(image), before, strlen(before));
    at = at ? at + strlen(before) : "";
    snprintf(target, sizeof target, "%.*s", (int)strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789_-"), at);
    return target;
}

bool own_image_fits(const void *image, bool amd)
{
    if (amd && gfx942_is_used()) return !strcmp(target_of(image, amd), "gfx942");
    return !fake_control.target || !strcmp(target_of(image, amd), fake_control.target);
}

struct own_kernel *own_kernel_find(const void *image, const char *name, bool amd)
{
    static struct own_kernel all[2][GPU_KERNEL_COUNT];
    uint32_t i = 0;
    while (emulated_names[i] && strcmp(emulated_names[i], name)) i++;
    if (!emulated_names[i]) return NULL;
    for (uint32_t k = 0; k < GPU_KERNEL_COUNT; k++) own_kernels[k].name = emulated_names[k] + strlen("mycel_");
    const struct ptx_entry source = {emulated_names[i], run_source, emulated_args_size[i], true}, *ptx = ptx_entries;
    while (ptx->name && strcmp(ptx->name, name)) ptx++;
    if (!amd && (!ptx->name || ptx->size != source.size)) return NULL;
    const void *code_object = amd && gfx942_is_used() ? image : NULL;
    all[amd][i] = (struct own_kernel){amd ? source : *ptx, i, amd, EMULATED_NO_MATRIX_UNITS, code_object, 0};
    if (amd && (i == GPU_tiles_matrix || i == GPU_int8_matrix))
        all[amd][i].family = emulated_family_of(target_of(image, amd));
    return &all[amd][i];
}

static bool begins(const char *name, const char *start)
{
    return start && !strncmp(name, start, strlen(start));
}

// A fault ends the process, as that of the source does.
static void launch(const struct own_kernel *k, const struct emulator_grid *g)
{
    static uint64_t opened[GPU_KERNEL_COUNT];
    if (!k->code_object) {
        emulator_launch(g);
        return;
    }
    if (!opened[k->number]) opened[k->number] = gfx942_open(k->code_object, k->entry.name);
    if (!gfx942_launch(opened[k->number], g->blocks, g->threads, 0, g->parameters, k->entry.size)) abort();
}

// Flips the lowest bit of the first word that the launch changes.
static void launch_and_flip(const struct own_kernel *k, const struct emulator_grid *g, char *memory, size_t size)
{
    char *before = malloc(size + 1);
    if (!before) abort();
    if (size) memcpy(before, memory, size);
    launch(k, g);
    size_t at = 0;
    while (at < size && memory[at] == before[at]) at++;
    if (at < size) memory[at / sizeof(float) * sizeof(float)] ^= 1;
    free(before);
}

void own_kernel_launch(const struct own_kernel *k, const void *args, const unsigned grid[3], char *memory, size_t size)
{
    struct fake_kernel *counts = &own_kernels[k->number];
    const struct emulator_grid g = {.entry = k->entry,
                                    .host = k->amd ? NULL : &ptx_host,
                                    .parameters = args,
                                    .blocks = {grid[0], grid[1], grid[2]},
                                    .threads = {GPU_BLOCK, 1, 1},
                                    .strict = true,
                                    .wide = emulated_family_is_wide(k->family),
                                    .first_only = fake_control.sample};
    running = k->number;
    emulated_family = k->family;
    if (begins(counts->name, fake_control.crash)) raise(SIGKILL);
    if (begins(counts->name, fake_control.flip))
        launch_and_flip(k, &g, memory, size);
    else
        launch(k, &g);
    counts->launches++;
    if (k->amd) return;
    const uint64_t times = g.first_only ? (uint64_t)grid[0] * grid[1] * grid[2] : 1;
    counts->instructions += times * ptx_host.counts.instructions;
    counts->loads += times * ptx_host.counts.loads;
    counts->bytes += times * ptx_host.counts.bytes;
    counts->shared_loads += times * ptx_host.counts.shared_loads;
}
