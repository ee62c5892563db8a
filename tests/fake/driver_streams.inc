// Part of driver.c: copies, pinned memory, streams, and the links between streams and between devices.

static uint64_t links[DEVICES_MAX];  // a bit for each device from which it may copy

static int transfer(void *to, const void *from, size_t size, const void *stream)
{
    if (!arena_allows(to, size) || !arena_allows(from, size)) return INVALID;
    struct job j = {.kind = JOB_COPY, .to = to, .from = from, .size = size, .stream = stream};
    job_add(&j);
    return 0;
}

static int fake_host_alloc(void **address, size_t size, unsigned flags)
{
    CALL_ON("host_alloc", current.device);
    if (flags) return INVALID;
    if (fake_control.lockable && size > fake_control.lockable) return OUT_OF_MEMORY;
    *address = reach_allocate_locked(size);
    return *address ? 0 : OUT_OF_MEMORY;
}

static int fake_host_free(void *address)
{
    CALL("host_free");
    jobs_run();
    return reach_free_locked(address) ? 0 : INVALID;
}

static int fake_host_pin(void *address, size_t size, unsigned flags)
{
    CALL_ON("host_pin", current.device);
    if (flags > 1 || !reach_pin(address, size)) return INVALID;
    system_trace(current.device, "pin", size);
    return 0;
}

// Neither vendor promises to wait for the copies that use the pages.
static int fake_host_unpin(void *address)
{
    CALL_ON("host_unpin", current.device);
    const uintptr_t begin = (uintptr_t)address, size = reach_unpin(address);
    for (const struct job *j = jobs; j < jobs + job_count; j++)
        if (!j->is_done && ((uintptr_t)j->to - begin < size || (uintptr_t)j->from - begin < size)) abort();
    system_trace(current.device, "unpin", size);
    return size ? 0 : INVALID;
}

static int fake_upload(void *to, const void *from, size_t size, void *stream)
{
    CALL_ON("upload", current.device);
    system_trace(current.device, "upload", size);
    if (current.amd && user_kernel_is_open() && system_is_mapped_file(from)) return BROKEN;  // AMD's may hang
    if (fake_control.watch) fake_control.from_files += system_is_mapped_file(from);
    return transfer(to, from, size, stream);
}

static int fake_download(void *to, const void *from, size_t size, void *stream)
{
    CALL_ON("download", current.device);
    system_trace(current.device, "download", size);
    if (user_kernel_is_open()) system_spoil(from, size);
    return transfer(to, from, size, stream);
}

static int fake_copy(void *to, const void *from, size_t size, void *stream)
{
    CALL_ON("copy", current.device);
    const int source = arena_device_at((uintptr_t)from);
    const bool is_between = source >= 0 && source != current.device && getenv("MYCEL_FAKE_LINKS");
    system_trace(current.device, is_between ? "link" : "copy", size);
    if (is_between && !(links[current.device] >> source & 1)) return INVALID;
    if (is_between && !strcmp(getenv("MYCEL_FAKE_LINKS"), "broken")) return 0;
    return transfer(to, from, size, stream);
}

static int fake_set(void *to, unsigned char value, size_t size, void *stream)
{
    CALL_ON("set", current.device);
    if (!arena_allows(to, size)) return INVALID;
    struct job j = {.kind = JOB_SET, .to = to, .value = value, .size = size, .stream = stream};
    job_add(&j);
    return 0;
}

static int fake_stream_open(void **stream, unsigned flags)
{
    (void)flags;
    CALL_ON("stream_open", current.device);
    *stream = malloc(1);
    return *stream ? 0 : OUT_OF_MEMORY;
}

static int fake_stream_close(void *stream)
{
    CALL_ON("stream_close", current.device);
    free(stream);
    return 0;
}

// A driver that wasn't told to sleep keeps a core busy until the card is done.
static void wait_for_card(void)
{
    fake_control.waits++;
    if (!(context_flags[current.device] & SLEEPS)) fake_control.spins++;
}

// Runs the stream's jobs in front of the `end`, and of other streams only those that they follow.
static void run_needed_jobs(const void *stream, size_t end, bool others_first)
{
    for (size_t i = end; others_first && i--;)
        if (jobs[i].stream == stream && jobs[i].kind == JOB_FOLLOW && !jobs[i].is_done && jobs[i].size)
            run_needed_jobs(jobs[jobs[i].size - 1].stream, jobs[i].size, true);
    for (struct job *j = jobs; j < jobs + end; j++) {
        if (j->stream != stream || j->is_done) continue;
        if (j->kind == JOB_FOLLOW && j->size) run_needed_jobs(jobs[j->size - 1].stream, j->size, others_first);
        j->is_done = true;
        job_run(j);
    }
}

static int finish_stream(const void *stream)
{
    const char *order = getenv("MYCEL_FAKE_ORDER");
    if (getenv("MYCEL_FAKE_LATE")) system_trace(current.device, "wait", 0);
    if (order)
        run_needed_jobs(stream, job_count, !strcmp(order, "others"));
    else
        jobs_run();
    mapping_settle(current.device, current.amd && !strncmp(system_amd_processor(), "gfx12", strlen("gfx12")));
    return take_fault();
}

static int fake_stream_wait(void *stream)
{
    CALL_ON("stream_wait", current.device);
    wait_for_card();
    return finish_stream(stream);
}

static bool has_endless_launch(void)
{
    const double minute_us = 60e6;
    for (const struct job *j = jobs; j < jobs + job_count; j++) {
        const uint64_t blocks = (uint64_t)j->grid[0] * j->grid[1] * j->grid[2];
        if (j->kind == JOB_USER_LAUNCH && system_launch_us(blocks, j->block[0] * j->block[1]) > minute_us) return true;
    }
    return false;
}

// Queued work is done at every other question, but a launch of more than a minute never.
static int fake_stream_query(void *stream)
{
    static unsigned asked;
    CALL_ON("stream_query", current.device);
    if (job_count && (asked++ % 2 == 0 || has_endless_launch())) return NOT_READY;
    return finish_stream(stream);
}

// The job's `size` is 1 more than the place of the event's last record, or 0 if that is done.
static int fake_stream_follow(void *stream, void *event, unsigned flags)
{
    CALL_ON("stream_follow", current.device);
    size_t place = job_count;
    if (flags || !event) return INVALID;
    while (place && (jobs[place - 1].kind != JOB_EVENT || jobs[place - 1].to != event)) place--;
    system_trace(current.device, "follow", 0);
    job_add(&(struct job){.kind = JOB_FOLLOW, .size = place, .stream = stream});
    return 0;
}

static int fake_can_link(int *answer, int device, int other)
{
    CALL_ON("can_link", device);
    *answer = device != other && getenv("MYCEL_FAKE_LINKS");
    return 0;
}

static int fake_device_link(int other, unsigned flags)
{
    CALL_ON("link", current.device);
    if (flags || other == current.device || !getenv("MYCEL_FAKE_LINKS")) return INVALID;
    links[current.device] |= UINT64_C(1) << other;
    return 0;
}

static int fake_context_link(void *other, unsigned flags)
{
    return fake_device_link((int)(size_t)other - 1, flags);
}

static int launch_helper(void *function, unsigned blocks, unsigned threads, const void *stream, const void *arguments)
{
    struct job j = {JOB_HELPER, function, .grid = {blocks, 1, 1}, .block = {threads, 1, 1}, .stream = stream};
    memcpy(j.args, arguments, user_kernel_helper_size(function));
    system_trace(current.device, "helper", blocks);
    job_add(&j);
    return fake_control.late ? 0 : take_fault();
}
