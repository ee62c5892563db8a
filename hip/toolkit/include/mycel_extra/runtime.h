// Further calls and types of the runtime in one dialect. api.inc includes this file for each. C and C++.
#pragma GCC system_header

// Programs rely on the headers that the vendors' own include.
#include <assert.h>
#include <ctype.h>
#include <limits.h>
#include <stddef.h>
#include <string.h>

#include <library_types.h>

// ---- the device ----

MYCEL_CALL(SetValidDevices)(const int *devices, int count)
{
    MYCEL_REQUIRE(count == 0 || (count > 0 && devices != NULL));
    for (int k = 0; k < count; k++) MYCEL_TRY(mycel_require_device(devices[k]));
    return (MYCEL_STATUS)0;
}
MYCEL_ENUM(DeviceP2PAttr, MYCEL_API(DevP2PAttrPerformanceRank) = 1, MYCEL_API(DevP2PAttrAccessSupported),
           MYCEL_API(DevP2PAttrNativeAtomicSupported));
// The two devices must differ, so one of them doesn't exist.
MYCEL_CALL(DeviceGetP2PAttribute)(int *value, MYCEL_API(DeviceP2PAttr) attribute, int from, int to)
{
    return (MYCEL_STATUS)mycel_require_device(1);
}

// No capture can begin.
MYCEL_ENUM(StreamCaptureStatus, MYCEL_API(StreamCaptureStatusNone), MYCEL_API(StreamCaptureStatusActive),
           MYCEL_API(StreamCaptureStatusInvalidated));
MYCEL_CALL(StreamIsCapturing)(struct mycel_stream *stream, MYCEL_API(StreamCaptureStatus) *status)
{
    MYCEL_ANSWER(status, MYCEL_API(StreamCaptureStatusNone));
}

// ---- memory ----

MYCEL_STRUCT(Memcpy3DPeerParms, MYCEL_API(Array_t) srcArray; MYCEL_API(Pos) srcPos; MYCEL_API(PitchedPtr) srcPtr; int srcDevice;
             MYCEL_API(Array_t) dstArray; MYCEL_API(Pos) dstPos; MYCEL_API(PitchedPtr) dstPtr; int dstDevice;
             MYCEL_API(Extent) extent;);
MYCEL_CALL(_copy_peer_slices)(const MYCEL_API(Memcpy3DPeerParms) *p, int is_async)
{
    MYCEL_REQUIRE(p != NULL);
    MYCEL_TRY(mycel_require_device(p->srcDevice | p->dstDevice));
    const MYCEL_API(Memcpy3DParms) copy = {p->srcArray, p->srcPos, p->srcPtr, p->dstArray, p->dstPos, p->dstPtr, p->extent,
                                           MYCEL_API(MemcpyDeviceToDevice)};
    return MYCEL_API(_copy_slices)(&copy, is_async);
}
MYCEL_CALL(Memcpy3DPeer)(const MYCEL_API(Memcpy3DPeerParms) *p) { return MYCEL_API(_copy_peer_slices)(p, 0); }
MYCEL_CALL(Memcpy3DPeerAsync)(const MYCEL_API(Memcpy3DPeerParms) *p, MYCEL_STREAM) { return MYCEL_API(_copy_peer_slices)(p, 1); }

// Since CUDA 13, the hints for managed memory take a location in place of a device's number.
MYCEL_ENUM(MemLocationType, MYCEL_API(MemLocationTypeInvalid), MYCEL_API(MemLocationTypeNone) = 0, MYCEL_API(MemLocationTypeDevice),
           MYCEL_API(MemLocationTypeHost), MYCEL_API(MemLocationTypeHostNuma), MYCEL_API(MemLocationTypeHostNumaCurrent));
MYCEL_STRUCT(MemLocation, MYCEL_API(MemLocationType) type; int id;);
static inline int MYCEL_API(_device_at)(MYCEL_API(MemLocation) place)
{
    if (place.type == MYCEL_API(MemLocationTypeInvalid)) return MYCEL_API(InvalidDeviceId);
    return place.type == MYCEL_API(MemLocationTypeDevice) ? place.id : MYCEL_API(CpuDeviceId);
}
MYCEL_CALL(MemPrefetchAsync_v2)(const void *at, size_t bytes, MYCEL_API(MemLocation) place, unsigned flags, MYCEL_STREAM)
{
    MYCEL_REQUIRE(flags == 0);
    return MYCEL_API(MemPrefetchAsync)(at, bytes, MYCEL_API(_device_at)(place), mycel_on);
}
MYCEL_CALL(MemAdvise_v2)(const void *at, size_t bytes, MYCEL_API(MemoryAdvise) advice, MYCEL_API(MemLocation) place)
{
    return MYCEL_API(MemAdvise)(at, bytes, advice, MYCEL_API(_device_at)(place));
}

// ---- launches ----

MYCEL_KERNEL_CALL(OccupancyAvailableDynamicSMemPerBlock)(size_t *bytes, MYCEL_KERNEL, int blocks, int threads)
{
    size_t fixed;
    MYCEL_REQUIRE(blocks > 0 && threads > 0);
    MYCEL_TRY(mycel_host_kernel_shared((const void *)kernel, &fixed));
    const size_t share = MYCEL_SHARED_BYTES / blocks;
    MYCEL_ANSWER(bytes, share > fixed ? share - fixed : 0);
}

// No attribute is offered, so their type stays incomplete.
struct MYCEL_API(LaunchAttribute);
MYCEL_STRUCT(LaunchConfig_t, dim3 gridDim, blockDim; size_t dynamicSmemBytes; struct mycel_stream *stream;
             struct MYCEL_API(LaunchAttribute) *attrs; unsigned numAttrs;);
MYCEL_CALL(LaunchKernelExC)(const MYCEL_API(LaunchConfig_t) *how, const void *kernel, void **arguments)
{
    MYCEL_REQUIRE(how != NULL);
    return MYCEL_API(LaunchKernel)(kernel, how->gridDim, how->blockDim, arguments, how->dynamicSmemBytes, how->stream);
}

#ifdef __cplusplus
template <class... Parameters, class... Given>
MYCEL_CALL(LaunchKernelEx)(const MYCEL_API(LaunchConfig_t) *how, void (*kernel)(Parameters...), Given &&...given)
{
    return [&](Parameters... converted) {
        void *arguments[] = {(void *)&converted..., nullptr};
        return MYCEL_API(LaunchKernelExC)(how, (const void *)kernel, arguments);
    }((Given &&)given...);
}
template <class T> MYCEL_CALL(MemPrefetchAsync)(T *at, size_t bytes, MYCEL_API(MemLocation) place, unsigned flags, MYCEL_STREAM)
{
    return MYCEL_API(MemPrefetchAsync_v2)(at, bytes, place, flags, mycel_on);
}
template <class T> MYCEL_CALL(MemAdvise)(T *at, size_t bytes, MYCEL_API(MemoryAdvise) advice, MYCEL_API(MemLocation) place)
{
    return MYCEL_API(MemAdvise_v2)(at, bytes, advice, place);
}
#endif
