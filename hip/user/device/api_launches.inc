// The runtime's calls for streams, events and kernels. api.inc includes it for each dialect.
#pragma GCC system_header

// ---- streams ----

MYCEL_CALL(StreamCreateWithFlags)(struct mycel_stream **stream, unsigned flags)
{
    MYCEL_REQUIRE(stream != NULL && flags <= 1);
    *stream = (struct mycel_stream *)__builtin_malloc(sizeof **stream);
    return (MYCEL_STATUS)(*stream ? (*stream)->flags = flags, 0 : mycel_host_fail(MYCEL_HOST_MEMORY, 0));
}
MYCEL_CALL(StreamCreate)(struct mycel_stream **stream) { return MYCEL_API(StreamCreateWithFlags)(stream, 0); }
MYCEL_CALL(StreamCreateWithPriority)(struct mycel_stream **stream, unsigned flags, int priority)
{
    return MYCEL_API(StreamCreateWithFlags)(stream, flags);
}
MYCEL_CALL(DeviceGetStreamPriorityRange)(int *least, int *most)
{
    if (least) *least = 0;
    if (most) *most = 0;
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(StreamGetPriority)(struct mycel_stream *stream, int *priority) { MYCEL_ANSWER(priority, 0); }
MYCEL_CALL(StreamGetDevice)(struct mycel_stream *stream, int *device) { MYCEL_ANSWER(device, 0); }
MYCEL_CALL(StreamGetFlags)(struct mycel_stream *stream, unsigned *flags)
{
    MYCEL_ANSWER(flags, stream ? stream->flags : 0);
}
MYCEL_CALL(StreamDestroy)(struct mycel_stream *stream) { return __builtin_free(stream), (MYCEL_STATUS)0; }
MYCEL_CALL(StreamSynchronize)(struct mycel_stream *stream) { return (MYCEL_STATUS)mycel_host_wait(); }
// A query waits for kernels, but never for a host function.
MYCEL_CALL(StreamQuery)(struct mycel_stream *stream) { return (MYCEL_STATUS)mycel_host_await(-1ull, 0); }
MYCEL_CALL(LaunchHostFunc)(struct mycel_stream *stream, MYCEL_API(HostFn_t) function, void *context)
{
    return (MYCEL_STATUS)mycel_host_enqueue(function, context);
}
MYCEL_CALL(StreamAddCallback)(struct mycel_stream *stream, MYCEL_API(StreamCallback_t) function, void *context,
                              unsigned flags)
{
    MYCEL_REQUIRE(flags == 0);
    return (MYCEL_STATUS)mycel_host_enqueue_callback((void (*)(void *, int, void *))function, stream, context);
}

// ---- events ----

#define MYCEL_REQUIRE_EVENT(event) MYCEL_REQUIRE_OR(MYCEL_HOST_HANDLE, event != NULL)
MYCEL_CALL(EventCreateWithFlags)(struct mycel_event **event, unsigned flags)
{
    MYCEL_REQUIRE(event != NULL && !(flags & ~MYCEL_EVENT_FLAGS) && flags >> 30 != 3 && (flags & 6) != 4);
    *event = (struct mycel_event *)__builtin_malloc(sizeof **event);
    if (!*event) return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_MEMORY, 0);
    return (*event)->ms = -1, (*event)->ticket = 0, (*event)->flags = flags, (MYCEL_STATUS)0;
}
MYCEL_CALL(EventCreate)(struct mycel_event **event) { return MYCEL_API(EventCreateWithFlags)(event, 0); }
MYCEL_CALL(EventDestroy)(struct mycel_event *event)
{
    if (event && event->ticket) return mycel_host_discard(event), (MYCEL_STATUS)0;
    return __builtin_free(event), (MYCEL_STATUS)0;
}
// A query waits for kernels, so an event has happened unless it is behind a host function.
MYCEL_CALL(EventRecord)(struct mycel_event *event, MYCEL_STREAM)
{
    MYCEL_REQUIRE_EVENT(event);
    return (MYCEL_STATUS)mycel_host_record(&event->ms, &event->ticket);
}
MYCEL_CALL(EventRecordWithFlags)(struct mycel_event *event, MYCEL_STREAM, unsigned flags MYCEL_OR(0))
{
    MYCEL_REQUIRE(flags == 0);
    return MYCEL_API(EventRecord)(event, mycel_on);
}
MYCEL_CALL(EventSynchronize)(struct mycel_event *event)
{
    MYCEL_REQUIRE_EVENT(event);
    return (MYCEL_STATUS)mycel_host_await(event->ticket, 1);
}
MYCEL_CALL(EventQuery)(struct mycel_event *event)
{
    MYCEL_REQUIRE_EVENT(event);
    return (MYCEL_STATUS)mycel_host_await(event->ticket, 0);
}
MYCEL_CALL(StreamWaitEvent)(struct mycel_stream *stream, struct mycel_event *event, unsigned flags MYCEL_OR(0))
{
    MYCEL_REQUIRE_EVENT(event);
    MYCEL_REQUIRE(flags == 0);
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(EventElapsedTime)(float *ms, struct mycel_event *from, struct mycel_event *to)
{
    MYCEL_REQUIRE(ms != NULL);
    MYCEL_REQUIRE_OR(MYCEL_HOST_HANDLE, from && to && !((from->flags | to->flags) & MYCEL_API(EventDisableTiming)));
    if (from->ticket) MYCEL_TRY(MYCEL_API(EventQuery)(from));
    if (to->ticket) MYCEL_TRY(MYCEL_API(EventQuery)(to));
    if (from->ms < 0 || to->ms < 0)
        return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_HANDLE, "an event that wasn't recorded has no time");
    return *ms = (float)(to->ms - from->ms), (MYCEL_STATUS)0;
}

// ---- kernels ----

MYCEL_LAUNCH_LINKAGE MYCEL_STATUS MYCEL_API(LaunchKernel)(const void *kernel, dim3 grid, dim3 block, void **arguments,
                                                          size_t shared MYCEL_OR(0), MYCEL_STREAM)
{
    const struct mycel_host_shape shape = {{grid.x, grid.y, grid.z}, {block.x, block.y, block.z}, shared};
    return (MYCEL_STATUS)mycel_host_launch(kernel, &shape, arguments);
}
// A kernel has no registers here, and its constants and local memory aren't counted.
MYCEL_CALL(FuncGetAttributes)(MYCEL_API(FuncAttributes) *answer, const void *kernel)
{
    MYCEL_REQUIRE(answer != NULL);
    __builtin_memset(answer, 0, sizeof *answer);
    MYCEL_TRY(mycel_host_kernel_shared(kernel, &answer->sharedSizeBytes));
    answer->maxThreadsPerBlock = 1024;
    answer->numRegs = 32;
    answer->ptxVersion = answer->binaryVersion = 60;
    answer->maxDynamicSharedSizeBytes = mycel_host_kernel_dynamic_limit(kernel);
    answer->preferredShmemCarveout = -1;
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(FuncSetAttribute)(const void *kernel, int attribute, int value)
{
    MYCEL_REQUIRE_OR(MYCEL_HOST_FUNCTION, kernel != NULL);
    if (attribute == MYCEL_API(FuncAttributeMaxDynamicSharedMemorySize))
        return (MYCEL_STATUS)mycel_host_kernel_allow_dynamic(kernel, (unsigned)value);
    MYCEL_REQUIRE(attribute == 9 && value >= -1 && value <= 100);
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(FuncSetCacheConfig)(const void *kernel, int preference)
{
    MYCEL_REQUIRE_OR(MYCEL_HOST_FUNCTION, kernel != NULL);
    MYCEL_REQUIRE(preference >= 0 && preference <= MYCEL_API(FuncCachePreferEqual));
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(FuncSetSharedMemConfig)(const void *kernel, int preference)
{
    MYCEL_REQUIRE_OR(MYCEL_HOST_FUNCTION, kernel != NULL);
    return MYCEL_API(DeviceSetSharedMemConfig)(preference);
}

// ---- occupancy ----

#ifdef __cplusplus
#define MYCEL_KERNEL_CALL(name) template <class T> MYCEL_CALL(name)
#define MYCEL_KERNEL            T kernel
#else
#define MYCEL_KERNEL_CALL(name) MYCEL_CALL(name)
#define MYCEL_KERNEL            const void *kernel
#endif
MYCEL_KERNEL_CALL(OccupancyMaxActiveBlocksPerMultiprocessor)(int *blocks, MYCEL_KERNEL, int threads, size_t shared)
{
    const size_t resident = MYCEL_PROPERTY(maxThreadsPerMultiProcessor, MYCEL_RESIDENT_THREADS);
    const size_t by_threads = resident / (threads > 64 ? threads : 64);
    const size_t room = MYCEL_PROPERTY(sharedMemPerMultiprocessor, MYCEL_SHARED_BYTES);
    size_t by_memory = room / (shared ? shared : 1);
    if (shared > MYCEL_SHARED_BYTES)
        by_memory = shared <= (size_t)mycel_host_kernel_dynamic_limit((const void *)kernel);
    const size_t most = by_memory < by_threads ? by_memory : by_threads;
    MYCEL_REQUIRE(threads > 0);
    // Blocks that wait for each other take turns on one core, so they should be few.
    MYCEL_ANSWER(blocks, most > 1 && mycel_host_kernel_may_wait((const void *)kernel, threads, shared) ? 1 : (int)most);
}
MYCEL_KERNEL_CALL(OccupancyMaxActiveBlocksPerMultiprocessorWithFlags)(int *blocks, MYCEL_KERNEL, int threads,
                                                                      size_t shared, unsigned flags MYCEL_OR(0))
{
    MYCEL_REQUIRE(flags <= 1);
    return MYCEL_API(OccupancyMaxActiveBlocksPerMultiprocessor)(blocks, kernel, threads, shared);
}
MYCEL_KERNEL_CALL(OccupancyMaxPotentialBlockSize)(int *blocks, int *threads, MYCEL_KERNEL, size_t shared MYCEL_OR(0),
                                                  int most MYCEL_OR(0))
{
    MYCEL_REQUIRE(blocks != NULL && threads != NULL);
    *threads = most > 0 && most < 256 ? most : 256;
    const int may_wait = mycel_host_kernel_may_wait((const void *)kernel, *threads, shared);
    const int resident = MYCEL_PROPERTY(maxThreadsPerMultiProcessor, MYCEL_RESIDENT_THREADS) / 256;
    *blocks = MYCEL_PROPERTY(multiProcessorCount, MYCEL_PROCESSORS) * (may_wait ? 1 : resident);
    return (MYCEL_STATUS)0;
}
MYCEL_KERNEL_CALL(OccupancyMaxPotentialBlockSizeWithFlags)(int *blocks, int *threads, MYCEL_KERNEL,
                                                           size_t shared MYCEL_OR(0), int most MYCEL_OR(0),
                                                           unsigned flags MYCEL_OR(0))
{
    MYCEL_REQUIRE(flags <= 1);
    return MYCEL_API(OccupancyMaxPotentialBlockSize)(blocks, threads, kernel, shared, most);
}

#ifdef __cplusplus
// `shared_of` gives the bytes of shared memory for a size of blocks.
template <class T, class F>
MYCEL_CALL(OccupancyMaxPotentialBlockSizeVariableSMemWithFlags)(int *blocks, int *threads, T kernel, F shared_of,
                                                                int most = 0, unsigned flags = 0)
{
    MYCEL_TRY(MYCEL_API(OccupancyMaxPotentialBlockSizeWithFlags)(blocks, threads, kernel, 0, most, flags));
    while (*threads > 32 && (size_t)shared_of(*threads) > MYCEL_SHARED_BYTES) *threads = (*threads - 1) / 32 * 32;
    MYCEL_REQUIRE((size_t)shared_of(*threads) <= MYCEL_SHARED_BYTES);
    return (MYCEL_STATUS)0;
}
template <class T, class F>
MYCEL_CALL(OccupancyMaxPotentialBlockSizeVariableSMem)(int *blocks, int *threads, T kernel, F shared_of, int most = 0)
{
    return MYCEL_API(OccupancyMaxPotentialBlockSizeVariableSMemWithFlags)(blocks, threads, kernel, shared_of, most);
}

MYCEL_CALL(EventCreate)(struct mycel_event **event, unsigned flags)
{
    return MYCEL_API(EventCreateWithFlags)(event, flags);
}
MYCEL_FOR_ANY(FuncGetAttributes, (MYCEL_API(FuncAttributes) *answer, T *kernel), (answer, (const void *)kernel))
MYCEL_FOR_ANY(FuncSetSharedMemConfig, (T *kernel, int preference), ((const void *)kernel, preference))
MYCEL_FOR_ANY(FuncSetCacheConfig, (T *kernel, int preference), ((const void *)kernel, preference))
MYCEL_FOR_ANY(FuncSetAttribute, (T *kernel, int attribute, int value), ((const void *)kernel, attribute, value))
MYCEL_FOR_ANY(LaunchKernel, (T *kernel, dim3 grid, dim3 block, void **all, size_t shared = 0, MYCEL_STREAM),
              ((const void *)kernel, grid, block, all, shared))
#endif
