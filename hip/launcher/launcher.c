#include "hip/launcher/launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/file.h"
#include "core/text.h"
#include "hip/facts.h"
#include "hip/launcher/step_engine.h"

enum { GUARD = 1 << 30, STATUS_BROKEN = 1, STATUS_FAULT = 139 };

bool launcher_fail(struct launcher *l, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(l->why, sizeof l->why, format, list);
    va_end(list);
    return false;
}

uint64_t launcher_now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint32_t launcher_gpu_target(const char *name, const char *image)
{
    const int row = kernel_target_find(image);
    if (row >= 0) return UINT32_C(1) << row;
    return name[0] == 'a' ? kernel_targets_of(KERNEL_AMD) : UINT32_C(1) << kernel_target_find("sm_75");
}

uint32_t launcher_gpus_find(struct launcher_gpu *gpus, uint32_t most, char unusable[LAUNCHER_UNUSABLE_SIZE])
{
    struct hip_found found[HIP_MAX_DEVICES];
    const uint32_t all = hip_devices_find(found, HIP_MAX_DEVICES);
    uint32_t count = 0;
    if (unusable) unusable[0] = 0;
    for (const struct hip_found *f = found; f < found + all && count < most; f++) {
        if (!f->usable && unusable) snprintf(unusable, LAUNCHER_UNUSABLE_SIZE, "%s: %s", f->name, f->why);
        if (!f->usable) continue;
        gpus[count].targets = launcher_gpu_target(f->name, f->facts.isa);
        memcpy(gpus[count].name, f->name, sizeof gpus->name);
        memcpy(gpus[count++].pci, f->facts.pci, sizeof gpus->pci);
    }
    return count;
}

void launcher_last_line(const char *output, char text[LAUNCHER_WORDS_SIZE])
{
    size_t end = strlen(output);
    while (end && (unsigned char)output[end - 1] <= ' ') end--;
    const char *newline = memrchr(output, '\n', end), *line = newline ? newline + 1 : output;
    snprintf(text, LAUNCHER_WORDS_SIZE, "%.*s", (int)(output + end - line), line);
    text_mend(text);
}

void launcher_last_words(int fd, char text[LAUNCHER_WORDS_SIZE])
{
    char tail[4 * LAUNCHER_WORDS_SIZE];
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0, most = sizeof tail - 1;
    const ssize_t end = size > 0 ? pread(fd, tail, sizeof tail - 1, size > most ? size - most : 0) : 0;
    tail[end > 0 ? end : 0] = 0;
    launcher_last_line(tail, text);
}

// ---- answers ----

// An error shows at the next call, which doesn't come.
static void put(const struct launcher *l, const void *bytes, uint64_t size, enum warm_frame_kind kind)
{
    if (size || kind != WARM_PIECE) (void)!warm_frames_write(l->answers, (struct slice){bytes, size}, kind);
}

void launcher_answer_alive(const struct launcher *l)
{
    put(l, NULL, 0, WARM_NOTE);
}

bool launcher_answer_part(struct launcher *l, uint32_t part, uint64_t took_us, void *const *buffers)
{
    static const uint8_t zeros[8];
    uint8_t head[LAUNCHER_RECORD_HEAD];
    struct writer w = writer_over(head, sizeof head);
    if (l->changes.overflowed) return launcher_fail(l, LAUNCHER_CHANGED_TOO_MUCH);
    write_u64(&w, took_us);
    write_u64(&w, launcher_record_least(&l->plan, part) - sizeof head + l->changes.size);
    put(l, head, sizeof head, WARM_PIECE);
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const uint64_t size = launcher_buffer_size(&l->plan, i, launcher_blocks(&l->plan, part));
        put(l, buffers[i], size, WARM_PIECE);
        put(l, zeros, -size % 8, WARM_PIECE);
    }
    put(l, l->changes.data, l->changes.size, WARM_PIECE);
    put(l, zeros, -l->changes.size % 8, WARM_PIECE);
    l->changes.size = 0;
    return true;
}

// ---- opening ----

// The file may be a link to an object of the store, so it is replaced, not changed.
static enum core_err pad_file(const char *path, uint64_t size, const _Atomic bool *cancelled)
{
    char padded[PATH_MAX + 8];
    uint8_t piece[64 << 10];
    struct stat st;
    snprintf(padded, sizeof padded, "%s.padded", path);
    if (stat(path, &st)) return core_error_from_errno(errno);
    if ((uint64_t)st.st_size != size || !kernel_memory_padding(size)) return CORE_ERR_OK;
    (void)unlink(padded);
    const int from = open(path, O_RDONLY | O_CLOEXEC), to = open(padded, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    enum core_err err =
        from >= 0 && to >= 0 && !fchmod(to, st.st_mode & 0777) ? CORE_ERR_OK : core_error_from_errno(errno);
    for (uint64_t at = 0; at < size && !err; at += sizeof piece) {
        const size_t now = size - at < sizeof piece ? (size_t)(size - at) : sizeof piece;
        err = cancelled && *cancelled ? CORE_ERR_INTERRUPTED : file_read_at(from, piece, now, at);
        if (!err) err = file_write_at(to, (struct slice){piece, now}, kernel_memory_padding(size) + at);
    }
    if (!err && rename(padded, path)) err = core_error_from_errno(errno);
    if (from >= 0) close(from);
    if (to >= 0) close(to);
    return err;
}

enum core_err launcher_inputs_pad(const struct kernel_launch *launch, const char *folder, const _Atomic bool *cancelled)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < launch->count && !err; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/" LAUNCHER_INPUT, folder, i);
        if (kernel_is_sent(&launch->arguments[i])) err = pad_file(path, launch->arguments[i].value, cancelled);
    }
    return err;
}

// All launchers of a machine share the file's pages. It is read-only, and lies between guards.
static bool map_file(struct launcher *l, const char *name, struct slice *file)
{
    struct stat st;
    const int fd = open(name, O_RDONLY | O_CLOEXEC);
    const bool found = fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
    const size_t size = found ? (size_t)st.st_size : 0;
    uint8_t *room = mmap(NULL, size + 2 * (size_t)GUARD, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    const bool mapped = found && room != MAP_FAILED &&
                        (!size || mmap(room + GUARD, size, PROT_READ, MAP_PRIVATE | MAP_FIXED, fd, 0) != MAP_FAILED);
    if (mapped)
        *file = (struct slice){room + GUARD, size};
    else
        launcher_fail(l, "can't read the kernel's %s: %s", name, strerror(errno));
    if (fd >= 0) close(fd);
    return mapped;
}

// A launcher's files never change, so each is mapped once.
static bool open_files(struct launcher *l, const char *plan)
{
    static struct slice bundle, files[KERNEL_PARAMETERS_MAX];
    if (!launcher_plan_read(&l->plan, plan)) return launcher_fail(l, "got an invalid launch");
    if (!bundle.data && !map_file(l, LAUNCHER_BUNDLE, &bundle)) return false;
    if (kernel_bundle_read(&l->bundle, bundle) || !kernel_launch_fits(&l->plan.launch, &l->bundle.signature))
        return launcher_fail(l, "got an invalid bundle");
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const struct kernel_argument *a = &l->plan.launch.arguments[i];
        struct slice *file = &files[i];
        char name[32];
        l->inputs[i] = NULL;
        if (!kernel_is_sent(a)) continue;
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (!file->data && !map_file(l, name, file)) return false;
        if (file->size != a->value && file->size != a->value + kernel_memory_padding(a->value))
            return launcher_fail(l, "got an input '%s' of another size", a->name);
        l->inputs[i] = file->data + file->size - a->value;
    }
    return true;
}

static bool open_device(struct launcher *l, const char *device, const char *pci)
{
    if (strcmp(device, "cpu") == 0) return launcher_cpu_open(l);
    const enum kernel_vendor vendor = strncmp(device, "amd", strlen("amd")) == 0 ? KERNEL_AMD : KERNEL_NVIDIA;
    return launcher_gpu_open(l, vendor, pci, strstr(device, LAUNCHER_SHORT));
}

// ---- calls ----

// Only the pages that a part fills take memory.
bool launcher_changes_map(struct launcher *l, const struct kernel_launch *launch)
{
    const uint64_t size = launcher_changes_most(launch);
    if (size <= l->changes.capacity) return true;
    kernel_memory_unmap(l->changes.data, l->changes.capacity);
    uint8_t *memory = kernel_memory_map(size, false);
    l->changes = writer_over(memory, memory ? size : 0);
    return memory || launcher_fail(l, "lends too little memory for the changes of a part");
}

static bool load_plan(struct launcher *l, const char *plan, const char *device, const char *pci)
{
    static char loaded[LAUNCHER_PLAN_TEXT];
    if (l->engine && strcmp(plan, loaded) == 0) return true;
    snprintf(loaded, sizeof loaded, "%s", plan);
    return open_files(l, plan) && launcher_changes_map(l, &l->plan.launch) &&
           (l->engine || open_device(l, device, pci)) && l->bind(l);
}

// Returns 0, or the process's exit status.
static int run_parts(struct launcher *l, struct slice call, const char *device, const char *pci)
{
    struct reader r = reader_over(call.data, call.size);
    uint32_t part = read_u32(&r), left = read_u32(&r);
    if (r.failed || r.at == r.size || call.data[call.size - 1]) return STATUS_BROKEN;
    if (!load_plan(l, (const char *)call.data + r.at, device, pci)) {
        put(l, l->why, strlen(l->why), WARM_NOTE);
        return STATUS_BROKEN;
    }
    if (part >= l->plan.parts || left > l->plan.parts - part) return STATUS_BROKEN;
    for (const uint64_t end_us = launcher_now_us() + LAUNCHER_BATCH_MS * UINT64_C(1000); left;) {
        const uint32_t ran = l->run(l, part, left);
        if (!ran) {
            fprintf(stderr, "%s\n", l->why);
            return STATUS_FAULT;
        }
        part += ran;
        left = launcher_now_us() < end_us ? left - ran : 0;
    }
    put(l, NULL, 0, WARM_LAST);
    return 0;
}

static int run_step(struct launcher *l, struct slice call, const char *device, const char *pci, const char *calls)
{
    const enum step_end end = launcher_step_serve(l, call, device, pci, calls);
    if (end == STEP_REFUSED) put(l, l->why, strlen(l->why), WARM_NOTE);
    if (end == STEP_FAULTED) fprintf(stderr, "%s\n", l->why);
    return end == STEP_RAN ? 0 : end == STEP_REFUSED ? STATUS_BROKEN : STATUS_FAULT;
}

int launcher_main(const char *device, const char *pci, const char *calls, const char *answers)
{
    static struct launcher l;
    static struct writer call;
    const int from = open(calls, O_RDONLY | O_CLOEXEC);
    l.answers = open(answers, O_WRONLY | O_CLOEXEC);
    if (from < 0 || l.answers < 0) {
        fprintf(stderr, "the launcher can't open its pipes: %s\n", strerror(errno));
        return STATUS_BROKEN;
    }
    int status = 0;
    for (enum warm_frame_kind kind; !status && !warm_frame_read(from, &call, &kind);) {
        if (kind != WARM_LAST) continue;
        const struct slice bytes = {call.data, call.size};
        const bool is_step = read_u32(&(struct reader){.data = call.data, .size = call.size}) == LAUNCHER_STEP_CALL;
        status = is_step ? run_step(&l, bytes, device, pci, calls) : run_parts(&l, bytes, device, pci);
        call.size = 0;
    }
    return status;
}
