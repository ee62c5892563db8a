#include "hip/launcher/launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/file.h"
#include "core/text.h"
#include "hip/facts.h"
#include "hip/launcher/engine.h"

enum { GUARD = 16 << 20, FILE_GUARD = 1 << 30, STATUS_BROKEN = 1, STATUS_FAULT = 139 };

// A launcher's files never change, so each is mapped once.
static struct {
    struct launcher_plan plan;
    char text[LAUNCHER_PLAN_TEXT];  // of the plan; "": none is loaded
    struct launcher_memory bundle, inputs[KERNEL_PARAMETERS_MAX];
} task;

bool launcher_fail(struct launcher *l, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(l->why, sizeof l->why, format, list);
    va_end(list);
    return false;
}

uint32_t launcher_gpu_target(const char *name, const struct hip_facts *facts)
{
    const int row = kernel_target_find(facts->isa);
    if (facts->capability) return kernel_targets_best(kernel_targets_up_to(facts->capability));
    if (row >= 0) return UINT32_C(1) << row;
    return name[0] == 'a' ? kernel_targets_of(KERNEL_AMD) : UINT32_C(1) << kernel_target_find("sm_75");
}

uint32_t launcher_gpus_find(struct launcher_gpu *gpus, uint32_t most)
{
    struct hip_found found[HIP_MAX_DEVICES];
    const uint32_t all = hip_devices_find(found, HIP_MAX_DEVICES);
    uint32_t count = 0;
    for (const struct hip_found *f = found; f < found + all && count < most; f++) {
        if (!f->usable) continue;
        gpus[count].targets = launcher_gpu_target(f->name, &f->facts);
        memcpy(gpus[count].name, f->name, sizeof gpus->name);
        snprintf(gpus[count++].pci, sizeof gpus->pci, "%s", hip_facts_id(&f->facts));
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

static bool answer_part(struct launcher *l, const struct launcher_part *part, uint64_t took_us, void *const *buffers)
{
    static const uint8_t zeros[8];
    uint8_t head[LAUNCHER_RECORD_HEAD];
    struct writer w = writer_over(head, sizeof head);
    if (l->changes.overflowed) return launcher_fail(l, LAUNCHER_CHANGED_TOO_MUCH);
    write_u64(&w, took_us);
    write_u64(&w, launcher_record_least(&task.plan, part->number) - sizeof head + l->changes.size);
    put(l, head, sizeof head, WARM_PIECE);
    for (uint32_t i = 0; i < task.plan.launch.count; i++) {
        const uint64_t size = launcher_buffer_size(&task.plan, i, launcher_blocks(&task.plan, part->number));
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

// All launchers of a machine share the file's pages.
bool launcher_memory_map(struct launcher_memory *m, int fd, uint64_t before, uint64_t after)
{
    struct stat st;
    if (fstat(fd, &st)) return false;
    const uint64_t front = GUARD + before + kernel_memory_padding(before);
    m->size = (uint64_t)st.st_size;
    m->room_size = front + m->size + after + GUARD;
    m->room = mmap(NULL, m->room_size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (m->room == MAP_FAILED) return false;
    uint8_t *at = (uint8_t *)m->room + front;
    m->data = at;
    return !m->size || mmap(at, m->size, PROT_READ, MAP_PRIVATE | MAP_FIXED, fd, 0) != MAP_FAILED;
}

static bool map_file(struct launcher *l, const char *name, struct launcher_memory *m)
{
    if (m->data) return true;
    const int fd = open(name, O_RDONLY | O_CLOEXEC);
    const bool mapped = fd >= 0 && launcher_memory_map(m, fd, FILE_GUARD, FILE_GUARD);
    if (!mapped) launcher_fail(l, "can't read the kernel's %s: %s", name, strerror(errno));
    if (fd >= 0) close(fd);
    return mapped;
}

static bool open_plan(struct launcher *l, const char *text)
{
    if (!launcher_plan_read(&task.plan, text)) return launcher_fail(l, "got an invalid launch");
    if (!map_file(l, LAUNCHER_BUNDLE, l->code = &task.bundle)) return false;
    l->step = (struct launcher_step){.launch = task.plan.launch, .shards = task.plan.parts};
    l->parts_have_totals = true;
    l->deliver = answer_part;
    for (uint32_t i = 0; i < task.plan.launch.count; i++) {
        const struct kernel_argument *a = &task.plan.launch.arguments[i];
        struct launcher_memory *m = l->wholes[i] = kernel_is_sent(a) ? &task.inputs[i] : NULL;
        char name[32];
        l->buffers[i] = NULL;
        if (!m) continue;
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (!map_file(l, name, m)) return false;
        if (m->size != a->value && m->size != a->value + kernel_memory_padding(a->value))
            return launcher_fail(l, "got an input '%s' of another size", a->name);
        l->buffers[i] = (void *)(uintptr_t)(m->data + m->size - a->value);
    }
    snprintf(task.text, sizeof task.text, "%s", text);
    return true;
}

// ---- calls ----

// Only the pages that a part fills take memory.
static bool map_changes(struct launcher *l)
{
    const uint64_t size = launcher_changes_most(&l->step.launch);
    if (size <= l->changes.capacity) return true;
    kernel_memory_unmap(l->changes.data, l->changes.capacity);
    uint8_t *memory = kernel_memory_map(size, false);
    l->changes = writer_over(memory, memory ? size : 0);
    return memory || launcher_fail(l, "lends too little memory for the changes of a part");
}

enum launcher_end launcher_run(struct launcher *l)
{
    l->ran = 0;
    l->took_us = l->uploaded = 0;
    if (kernel_bundle_read(&l->bundle, (struct slice){l->code->data, l->code->size}) ||
        !kernel_launch_fits(&l->step.launch, &l->bundle.signature))
        return launcher_fail(l, "got an invalid bundle"), LAUNCHER_REFUSED;
    if (!map_changes(l)) return LAUNCHER_REFUSED;
    return strcmp(l->device, "cpu") == 0 ? launcher_cpu_run(l) : launcher_gpu_run(l);
}

// Once a plan is loaded, its parts are no longer refused: whatever stops them is their fault.
static enum launcher_end serve_task(struct launcher *l, struct slice call)
{
    struct reader r = reader_over(call.data, call.size);
    uint32_t part = read_u32(&r), left = read_u32(&r);
    const uint32_t ahead = read_u32(&r);
    if (r.failed || r.at == r.size || call.data[call.size - 1])
        return launcher_fail(l, "got an invalid call"), LAUNCHER_REFUSED;
    const char *text = (const char *)call.data + r.at;
    l->count = l->ahead = 0;
    if ((!l->code || strcmp(text, task.text) != 0) && (!open_plan(l, text) || launcher_run(l))) return LAUNCHER_REFUSED;
    if (part >= task.plan.parts || (uint64_t)left + ahead > task.plan.parts - part)
        return launcher_fail(l, "got an invalid call"), LAUNCHER_REFUSED;
    const uint64_t due_us = launcher_now_us() + LAUNCHER_BATCH_MS * UINT64_C(1000);
    for (uint64_t now_us; left && (now_us = launcher_now_us()) < due_us; left -= l->ran, part += l->ran) {
        l->limit_us = due_us - now_us;
        l->count = MIN(left, LAUNCHER_CALL_PARTS);
        l->ahead = MIN(left - l->count + ahead, LAUNCHER_CALL_PARTS);
        for (uint32_t k = 0; k < l->count + l->ahead; k++) l->parts[k].number = part + k;
        if (launcher_run(l)) return LAUNCHER_FAULTED;
    }
    put(l, NULL, 0, WARM_LAST);
    return LAUNCHER_RAN;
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
    enum launcher_end end = LAUNCHER_RAN;
    l.device = device, l.pci = pci, l.calls = calls;
    for (enum warm_frame_kind kind; !end && !warm_frame_read(from, &call, &kind);) {
        if (kind != WARM_LAST) continue;
        const bool is_step = read_u32(&(struct reader){.data = call.data, .size = call.size}) == LAUNCHER_STEP_CALL;
        end = (is_step ? launcher_step_serve : serve_task)(&l, (struct slice){call.data, call.size});
        call.size = 0;
    }
    if (end == LAUNCHER_REFUSED) put(&l, l.why, strlen(l.why), WARM_NOTE);
    if (end == LAUNCHER_FAULTED) fprintf(stderr, "%s\n", l.why);
    return end == LAUNCHER_RAN ? 0 : end == LAUNCHER_REFUSED ? STATUS_BROKEN : STATUS_FAULT;
}
