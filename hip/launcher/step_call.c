// A step's call in the launcher: takes over its memory, lets the engine run its shards, and answers. Calls come from
// the peer, which has checked them.
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "gossip/reduce/patch.h"
#include "hip/launcher/gpu_copies.h"
#include "hip/user/formats/results.h"

enum { COPIED_MOST = 1 << 20 };  // bytes of a shared array that is copied so that it ends at a guard

static struct {
    struct launcher_memory **of;  // ascending by serial
    size_t count, room;
} kept;

static struct {
    int socket;  // 0: not connected
    int of[LAUNCHER_STEP_FILES];
    uint32_t count, taken;
} files;

// ---- descriptors ----

// The socket lies beside the pipe, whose path may be too long for an address.
static bool connect_to_peer(const char *calls)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "memory"};
    char folder[PATH_MAX];
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(calls, '/') - calls), calls);
    const int here = open(".", O_PATH | O_CLOEXEC);
    files.socket = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    const bool connected =
        !chdir(folder) && !connect(files.socket, (const struct sockaddr *)&address, sizeof address) && !fchdir(here);
    if (here >= 0) close(here);
    return connected;
}

static bool receive_files(uint32_t count)
{
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(sizeof files.of)];
    } control = {0};
    char byte;
    struct msghdr packet = {.msg_iov = &(struct iovec){&byte, 1},
                            .msg_iovlen = 1,
                            .msg_control = &control,
                            .msg_controllen = sizeof control};
    files.count = files.taken = 0;
    if (!count) return true;
    if (recvmsg(files.socket, &packet, MSG_CMSG_CLOEXEC) != 1 || control.head.cmsg_len != CMSG_LEN(count * sizeof(int)))
        return false;
    memcpy(files.of, control.bytes + CMSG_LEN(0), count * sizeof(int));
    files.count = count;
    return true;
}

static int next_file(void)
{
    check(files.taken < files.count);
    return files.of[files.taken++];
}

// ---- memory ----

static size_t place_of(uint64_t serial)
{
    size_t low = 0, high = kept.count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (kept.of[middle]->serial < serial)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void forget(struct launcher *c, uint64_t serial)
{
    const size_t at = place_of(serial);
    check(at < kept.count && kept.of[at]->serial == serial);
    struct launcher_memory *m = kept.of[at];
    memmove(kept.of + at, kept.of + at + 1, (--kept.count - at) * sizeof(struct launcher_memory *));
    gpu_copy_drop(c, m);
    launcher_image_close(&m->gpu);
    if (m->cpu.memory) kernel_cpu_close(&m->cpu);
    munmap(m->room, m->room_size);
    free(m);
}

// NULL: no memory.
static struct launcher_memory *read_memory(struct reader *r, uint64_t before, uint64_t after)
{
    const uint64_t serial = read_u64(r);
    const size_t at = place_of(serial);
    if (!read_u8(r)) {
        check(at < kept.count && kept.of[at]->serial == serial);
        return kept.of[at];
    }
    if (kept.count == kept.room) {
        struct launcher_memory **grown = realloc(kept.of, (2 * kept.room + 64) * sizeof(struct launcher_memory *));
        if (!grown) return NULL;
        kept.of = grown;
        kept.room = 2 * kept.room + 64;
    }
    struct launcher_memory *m = calloc(1, sizeof *m);
    if (!m || !launcher_memory_map(m, next_file(), before, after)) {
        free(m);
        return NULL;
    }
    m->serial = serial;
    memmove(kept.of + at + 1, kept.of + at, (kept.count++ - at) * sizeof(struct launcher_memory *));
    return kept.of[at] = m;
}

struct launcher_memory *launcher_step_memory_find(bool (*wanted)(const struct launcher_memory *m))
{
    for (size_t i = kept.count; i-- > 0;)
        if (wanted(kept.of[i])) return kept.of[i];
    return NULL;
}

static bool read_memories(struct launcher *c, struct reader *r)
{
    const struct launcher_step *s = &c->step;
    if (!(c->code = read_memory(r, 0, 0))) return false;
    for (uint32_t i = 0; i < s->launch.count; i++) {
        const bool is_whole = s->inputs[i].source == LAUNCHER_WHOLE;
        c->wholes[i] = is_whole ? read_memory(r, 0, 0) : NULL;
        if (is_whole && !c->wholes[i]) return false;
    }
    for (struct launcher_part *shard = c->parts; shard < c->parts + c->count; shard++) {
        shard->number = read_u32(r);
        for (uint32_t i = 0; i < s->launch.count; i++) {
            const bool is_out = s->launch.arguments[i].kind == KERNEL_OUT, stays = is_out && read_u8(r);
            shard->memories[i] = NULL;
            if (is_out) shard->outs[i] = stays ? files.of[files.taken] : next_file();
            if (!stays && !(s->split >> i & 1)) continue;
            const uint64_t size = kernel_buffer_size(&s->launch, i, kernel_launch_blocks(&s->launch));
            const uint64_t after = size - launcher_step_offset(s, i, shard->number + 1);
            if (!(shard->memories[i] = read_memory(r, launcher_step_offset(s, i, shard->number), after))) return false;
        }
        if (kernel_launch_has_arrays(&s->launch)) shard->changes = next_file();
    }
    return true;
}

// ---- buffers ----

// Can the kernel read the mapping itself? A copy of a large array on each core would take too much memory.
static bool is_read_in_place(const struct launcher *c, uint32_t argument)
{
    const struct launcher_memory *m = c->wholes[argument];
    const uint64_t size = c->step.launch.arguments[argument].value;
    return m && (size > COPIED_MOST || (m->size >= size && !kernel_memory_padding(m->size)));
}

static bool has_own_buffer(const struct launcher *c, uint32_t argument)
{
    const struct kernel_argument *a = &c->step.launch.arguments[argument];
    const bool is_unsplit_input = kernel_is_sent(a) && !(c->step.split >> argument & 1);
    return kernel_is_total(a) || (is_unsplit_input && !is_read_in_place(c, argument));
}

// The mapping is private, so only the patched pages are copied; close_buffers drops them.
static bool apply_patch(struct launcher *c, uint32_t argument, struct slice array)
{
    const struct slice patch = c->step.inputs[argument].patch;
    const char *name = c->step.launch.arguments[argument].name;
    uint64_t begin, end;
    if (!patch_find_span(patch, array.size, &begin, &end))
        return launcher_fail(c, "got an invalid patch of '%s'", name);
    uint8_t *bytes = (uint8_t *)(uintptr_t)array.data,
            *pages = bytes + begin - (uintptr_t)(bytes + begin) % (uintptr_t)getpagesize();
    const size_t size = (size_t)(bytes + end - pages);
    if (mprotect(pages, size, PROT_READ | PROT_WRITE))
        return launcher_fail(c, "lends too little memory for '%s'", name);
    patch_apply(patch, bytes);
    return !mprotect(pages, size, PROT_READ) || launcher_fail(c, "lends too little memory for '%s'", name);
}

static bool open_buffers(struct launcher *c)
{
    const struct kernel_launch *l = &c->step.launch;
    for (uint32_t i = 0; i < l->count; i++) {
        const struct launcher_memory *m = c->wholes[i];
        const uint64_t size = kernel_buffer_size(l, i, 0), zeros = m && m->size > size ? m->size - size : 0;
        const struct slice bytes = m ? (struct slice){m->data + zeros, m->size - zeros} : c->step.inputs[i].bytes;
        if (c->step.inputs[i].patch.size && !apply_patch(c, i, bytes)) return false;
        c->buffers[i] = has_own_buffer(c, i) ? kernel_memory_map(size, false) : (void *)(uintptr_t)bytes.data;
        if (!has_own_buffer(c, i)) continue;
        if (!c->buffers[i]) return launcher_fail(c, "lends too little memory for '%s'", l->arguments[i].name);
        if (bytes.size) memcpy(c->buffers[i], bytes.data, bytes.size);
        if (kernel_is_sent(&l->arguments[i])) (void)kernel_memory_seal(c->buffers[i], size);
        kernel_buffer_reset(l, i, 0, c->buffers[i]);
    }
    return true;
}

static void close_buffers(const struct launcher *c)
{
    for (uint32_t i = 0; i < c->step.launch.count; i++) {
        const struct launcher_memory *m = c->wholes[i];
        if (has_own_buffer(c, i)) kernel_memory_unmap(c->buffers[i], kernel_buffer_size(&c->step.launch, i, 0));
        if (c->step.inputs[i].patch.size) check(!madvise((void *)(uintptr_t)m->data, m->size, MADV_DONTNEED));
    }
}

static bool save_out(struct launcher *c, const struct launcher_part *shard, uint32_t argument, void *elements)
{
    const struct launcher_step *s = &c->step;
    const uint64_t size = kernel_out_finish(&s->launch, argument, launcher_step_first_block(s, shard->number),
                                            launcher_step_blocks(s, shard->number), elements);
    const enum core_err err = file_write_at(shard->outs[argument], (struct slice){elements, size}, 0);
    return !err || launcher_fail(c, "can't keep '%s': %s", s->launch.arguments[argument].name, core_error_text(err));
}

// The file of the changes is as long as they can be, and zeroed.
static bool save_shard(struct launcher *c, const struct launcher_part *shard, uint64_t took_us, void *const *buffers)
{
    (void)took_us;
    for (uint32_t i = 0; i < c->step.launch.count; i++)
        if (c->step.launch.arguments[i].kind == KERNEL_OUT && !save_out(c, shard, i, buffers[i])) return false;
    if (!kernel_launch_has_arrays(&c->step.launch)) return true;
    if (c->changes.overflowed) return launcher_fail(c, LAUNCHER_CHANGED_TOO_MUCH);
    enum core_err err = file_write_at(shard->changes, (struct slice){c->changes.data, c->changes.size}, 0);
    if (!err && ftruncate(shard->changes, (off_t)c->changes.size + 1)) err = core_error_from_errno(errno);
    c->changes.size = 0;
    return !err || launcher_fail(c, "can't keep the changes of the arrays: %s", core_error_text(err));
}

// ---- a call ----

static bool answer(struct launcher *c)
{
    uint8_t head[LAUNCHER_STEP_HEAD];
    struct writer w = writer_over(head, sizeof head), frames = {0};
    struct slice totals = {0};
    write_u32(&w, c->ran);
    write_u64(&w, c->took_us);
    write_u64(&w, c->uploaded);
    // One write, so that the peer wakes once.
    const bool sent = !kernel_totals_write(&c->step.launch, c->buffers, c->parts->number, c->ran, &totals) &&
                      warm_frames_add(&frames, (struct slice){head, sizeof head}, WARM_PIECE) &&
                      warm_frames_add(&frames, totals, WARM_LAST) &&
                      !file_write(c->answers, (struct slice){frames.data, frames.size});
    free((void *)(uintptr_t)totals.data);
    free(frames.data);
    return sent || launcher_fail(c, "lends too little memory for the totals");
}

static bool open_call(struct launcher *c, struct reader *r)
{
    const uint32_t size = read_u32(r);
    check(c->count <= LAUNCHER_STEP_SHARDS && size <= r->size - r->at);
    check(!launcher_step_read(&c->step, (struct slice){r->data + r->size - size, size}));
    c->deliver = save_shard;
    c->limit_us = LAUNCHER_STEP_MS * UINT64_C(1000);
    if (!read_memories(c, r)) return launcher_fail(c, "can't map the kernel's inputs: %s", strerror(errno));
    return open_buffers(c);
}

enum launcher_end launcher_step_serve(struct launcher *c, struct slice call)
{
    struct reader r = reader_over(call.data, call.size);
    (void)read_u32(&r);
    if ((!files.socket && !connect_to_peer(c->calls)) || !receive_files(read_u32(&r)))
        return launcher_fail(c, "can't get memory from its peer: %s", strerror(errno)), LAUNCHER_REFUSED;
    for (uint32_t count = read_u32(&r); count; count--) forget(c, read_u64(&r));
    c->count = read_u32(&r);
    if (!c->count) return warm_frames_write(c->answers, (struct slice){0}, WARM_LAST) ? LAUNCHER_REFUSED : LAUNCHER_RAN;
    const enum launcher_end end = open_call(c, &r) ? launcher_run(c) : LAUNCHER_REFUSED;
    if (end) return end;
    while (files.count) close(files.of[--files.count]);
    if (!answer(c)) return LAUNCHER_REFUSED;
    close_buffers(c);
    return LAUNCHER_RAN;
}
