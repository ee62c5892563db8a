#include "node/job/history_line.h"

#include <stdlib.h>
#include <string.h>

#include "node/overview/plain_text.h"

enum { VERSION = 1, PERCENT_MAX = 100, GPU_NUMBERS = 64 };

#define TIME_MS_MAX UINT64_C(253402300799000)

const char *const history_state_names[HISTORY_STATES] = {"ended",     "done", "failed", "cancelled",
                                                         "restarted", "lost", "running"};
const char *const history_vendor_names[HISTORY_VENDORS] = {"nvidia", "amd"};

enum history_state history_state_of(const char *name)
{
    for (enum history_state state = HISTORY_DONE; name && state < HISTORY_STATES; state++)
        if (strcmp(history_state_names[state], name) == 0) return state;
    return HISTORY_ENDED;
}

void history_line_add_gpu(struct history_line *line, const char *device)
{
    line->gpu_count++;
    for (int vendor = 0; vendor < HISTORY_VENDORS; vendor++) {
        const size_t size = strlen(history_vendor_names[vendor]);
        if (strncmp(device, history_vendor_names[vendor], size) != 0 || device[size] != ':') continue;
        const unsigned long number = strtoul(device + size + 1, NULL, 10);
        if (number < GPU_NUMBERS) line->gpus[vendor] |= UINT64_C(1) << number;
    }
}

static void write_text(struct writer *w, const char *text)
{
    write_u8(w, (uint8_t)strlen(text));
    write_bytes(w, text, strlen(text));
}

void history_line_write(struct writer *w, const struct history_line *line)
{
    write_u8(w, VERSION);
    write_bytes(w, line->job, sizeof line->job);
    write_u32(w, line->attempt);
    write_bytes(w, line->person.bytes, CORE_ID_SIZE);
    write_u32(w, line->claim.number);
    write_u32(w, line->claim.total);
    write_u64(w, line->started_ms);
    write_u64(w, line->ended_ms);
    write_u64(w, line->gpu_ms);
    write_u32(w, line->folded);
    write_u8(w, line->claim.state);
    write_u8(w, line->claim.status);
    write_u8(w, line->percent);
    write_u8(w, line->gpu_count);
    for (int vendor = 0; vendor < HISTORY_VENDORS; vendor++) write_u64(w, line->gpus[vendor]);
    write_text(w, line->name);
    write_text(w, line->title);
}

static void read_text(struct reader *in, char *out, size_t capacity)
{
    size_t size = read_u8(in);
    if (size >= capacity) in->failed = true;
    if (in->failed) size = 0;
    read_bytes(in, out, size);
    out[size] = 0;
    text_make_plain(out, size, false);
}

// Further bytes are left for later releases.
bool history_line_read(struct slice bytes, struct history_line *out)
{
    struct reader in = reader_over(bytes.data, bytes.size);
    *out = (struct history_line){0};
    if (read_u8(&in) != VERSION) return false;
    read_bytes(&in, out->job, sizeof out->job);
    out->attempt = read_u32(&in);
    read_bytes(&in, out->person.bytes, CORE_ID_SIZE);
    out->claim.number = read_u32(&in);
    out->claim.total = read_u32(&in);
    out->started_ms = read_u64(&in);
    out->ended_ms = read_u64(&in);
    out->gpu_ms = read_u64(&in);
    out->folded = read_u32(&in);
    out->claim.state = read_u8(&in);
    out->claim.status = read_u8(&in);
    out->percent = read_u8(&in);
    out->gpu_count = read_u8(&in);
    for (int vendor = 0; vendor < HISTORY_VENDORS; vendor++) out->gpus[vendor] = read_u64(&in);
    read_text(&in, out->name, sizeof out->name);
    read_text(&in, out->title, sizeof out->title);
    if (out->claim.state >= HISTORY_STATES) out->claim.state = HISTORY_ENDED;
    if (out->percent > PERCENT_MAX) out->percent = HISTORY_NO_PERCENT;
    const bool has_times = out->started_ms <= out->ended_ms && out->ended_ms <= TIME_MS_MAX;
    return !in.failed && has_times && out->gpu_ms <= TIME_MS_MAX;
}
