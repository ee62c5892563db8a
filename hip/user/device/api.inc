// The host's runtime in one dialect, over libmycel's calls (hip/user/device/host_calls.h). api_cuda.inc and api_hip.inc
// define MYCEL_API(name) and MYCEL_PREFIX, and include it. C and C++.
//
// There is one device. All streams are one queue, which keeps every order that a program may rely on.
#pragma clang system_header

#ifndef MYCEL_API_COMMON
#define MYCEL_API_COMMON
#include "mycel_api_tables.h"
#include "mycel_host_calls.h"
#ifndef MYCEL_WHOLE  // a file without kernels
#include <stdint.h>
#include <stdlib.h>
#define __host__
#define __device__
#define __global__
#define __shared__
#define __constant__
#define __managed__
#define __forceinline__  inline
#define __align__(bytes) __attribute__((aligned(bytes)))
#ifdef __cplusplus
#define MYCEL_ANYWHERE static inline
#include "mycel_vectors.h"
struct dim3 {
    unsigned x, y, z;
    constexpr dim3(unsigned x = 1, unsigned y = 1, unsigned z = 1) : x(x), y(y), z(z) {}
#ifdef MYCEL_EXTRA_NAMES
    template <class = void> constexpr dim3(uint3 v) : x(v.x), y(v.y), z(v.z) {}
    constexpr operator uint3() const { return {x, y, z}; }
#endif
};
#else
#include "mycel_c_vectors.h"
typedef struct dim3 {
    unsigned x, y, z;
} dim3;
#endif
#endif

#ifdef __cplusplus
#define MYCEL_OR(value) = value
#else
#define MYCEL_OR(value)
#endif
struct mycel_stream {
    unsigned flags;
};
struct mycel_event {
    double ms;                  // below 0: it has no time
    unsigned long long ticket;  // of mycel_host_record
    unsigned flags;
};

static inline int mycel_require_device(int device)
{
    return device ? mycel_host_fail(MYCEL_HOST_DEVICE, "there is one device, and its number is 0") : 0;
}

// Returns from a call whose arguments are invalid.
#define MYCEL_REQUIRE_OR(error, ...) \
    if (!(__VA_ARGS__)) return (MYCEL_STATUS)mycel_host_reject(error, __func__, #__VA_ARGS__)
#define MYCEL_REQUIRE(...) MYCEL_REQUIRE_OR(MYCEL_HOST_VALUE, __VA_ARGS__)
#define MYCEL_TRY(...)                                      \
    do {                                                    \
        const int mycel_error = (__VA_ARGS__);              \
        if (mycel_error) return (MYCEL_STATUS)mycel_error;  \
    } while (0)
#ifdef __cplusplus  // a program's variable may hide a type, such as cudaPos, unless that has a typedef
#define MYCEL_TAGGED(kind, name, ...) kind name __VA_ARGS__
#else
#define MYCEL_TAGGED(kind, name, ...) typedef kind name __VA_ARGS__ name
#endif
#define MYCEL_ENUM(name, ...)   MYCEL_TAGGED(enum, MYCEL_API(name), { __VA_ARGS__ })
#define MYCEL_STRUCT(name, ...) MYCEL_TAGGED(struct, MYCEL_API(name), { __VA_ARGS__ })
#define MYCEL_FOR_ANY(name, parameters, arguments) \
    template <class T> MYCEL_CALL(name) parameters { return MYCEL_API(name) arguments; }

#ifdef __cplusplus
// A variable's name stands for itself. Its address, or a pointer to it, is accepted too.
template <class T> static inline const void *mycel_shadow(const T &variable) { return (const void *)&variable; }
template <size_t size> static inline const void *mycel_shadow(const char (&name)[size])  // as before CUDA 5
{
    return mycel_host_has_symbol(name) ? name : mycel_host_named_symbol(name, size);
}
template <class T> static inline const void *mycel_shadow(T *const &pointer)
{
    return mycel_host_has_symbol(&pointer) ? (const void *)&pointer : (const void *)pointer;
}
#endif
#endif

// ---- types ----

#define MYCEL_ERROR_NAME(name, number, text) MYCEL_API(name) = number,
typedef enum MYCEL_API(Error) { MYCEL_ERRORS(MYCEL_ERROR_NAME) } MYCEL_API(Error_t);
#define MYCEL_STATUS     MYCEL_API(Error_t)
#define MYCEL_CALL(name) static inline MYCEL_STATUS MYCEL_API(name)
#define MYCEL_STREAM     struct mycel_stream *mycel_on MYCEL_OR(0)

typedef struct mycel_stream *MYCEL_API(Stream_t);
typedef struct mycel_event *MYCEL_API(Event_t);
typedef void (*MYCEL_API(HostFn_t))(void *context);
typedef void (*MYCEL_API(StreamCallback_t))(struct mycel_stream *stream, MYCEL_STATUS status, void *context);
typedef enum MYCEL_API(MemcpyKind) {
    MYCEL_API(MemcpyHostToHost), MYCEL_API(MemcpyHostToDevice), MYCEL_API(MemcpyDeviceToHost),
    MYCEL_API(MemcpyDeviceToDevice), MYCEL_API(MemcpyDefault)
} MYCEL_API(MemcpyKind);
#define MYCEL_KIND MYCEL_API(MemcpyKind)
MYCEL_ENUM(ComputeMode, MYCEL_API(ComputeModeDefault), MYCEL_API(ComputeModeExclusive),
           MYCEL_API(ComputeModeProhibited), MYCEL_API(ComputeModeExclusiveProcess));
typedef enum MYCEL_TYPE_NAME(FuncCache) {
    MYCEL_API(FuncCachePreferNone), MYCEL_API(FuncCachePreferShared), MYCEL_API(FuncCachePreferL1),
    MYCEL_API(FuncCachePreferEqual)
} MYCEL_TYPE_NAME(FuncCache);
MYCEL_ENUM(SharedMemConfig, MYCEL_API(SharedMemBankSizeDefault), MYCEL_API(SharedMemBankSizeFourByte),
           MYCEL_API(SharedMemBankSizeEightByte));
MYCEL_ENUM(FuncAttribute, MYCEL_API(FuncAttributeMaxDynamicSharedMemorySize) = 8,
           MYCEL_API(FuncAttributePreferredSharedMemoryCarveout), MYCEL_API(FuncAttributeMax));
MYCEL_ENUM(SharedCarveout, MYCEL_API(SharedmemCarveoutDefault) = -1, MYCEL_API(SharedmemCarveoutMaxL1),
           MYCEL_API(SharedmemCarveoutMaxShared) = 100);
typedef enum MYCEL_TYPE_NAME(Limit) {
    MYCEL_API(LimitStackSize), MYCEL_API(LimitPrintfFifoSize), MYCEL_API(LimitMallocHeapSize),
    MYCEL_API(LimitDevRuntimeSyncDepth), MYCEL_API(LimitDevRuntimePendingLaunchCount),
    MYCEL_API(LimitMaxL2FetchGranularity), MYCEL_API(LimitPersistingL2CacheSize)
} MYCEL_TYPE_NAME(Limit);
MYCEL_STRUCT(UUID_t, char bytes[16];);
MYCEL_STRUCT(FuncAttributes, size_t sharedSizeBytes, constSizeBytes, localSizeBytes;
             int maxThreadsPerBlock, numRegs, ptxVersion, binaryVersion, cacheModeCA, maxDynamicSharedSizeBytes,
                 preferredShmemCarveout;);

#define MYCEL_NUMBER_FIELD(field, cuda, hip, value) int field;
#define MYCEL_SIZE_FIELD(field, cuda, hip, value)   size_t field;
#define MYCEL_CONSTANT_FIELD(field, cuda, hip, value) field = value,
typedef struct MYCEL_DEVICE_PROPERTIES {
    char name[256], gcnArchName[256];
    size_t totalGlobalMem;
    int maxThreadsDim[3], maxGridSize[3];
    MYCEL_PROPERTIES(MYCEL_NUMBER_FIELD)
    MYCEL_SIZES(MYCEL_SIZE_FIELD)
    MYCEL_DIALECT_PROPERTIES(MYCEL_NUMBER_FIELD)
    MYCEL_DIALECT_FIELDS
    MYCEL_API(UUID_t) uuid;
    char luid[8];
    unsigned luidDeviceNodeMask;
    int maxTexture2D[2], maxTexture2DLinear[3];
    // These are 0.
    int maxTexture2DMipmap[2], maxTexture2DGather[2], maxTexture3D[3], maxTexture3DAlt[3], maxTexture1DLayered[2],
        maxTexture2DLayered[3], maxTextureCubemapLayered[2], maxSurface2D[2], maxSurface3D[3], maxSurface1DLayered[2],
        maxSurface2DLayered[3], maxSurfaceCubemapLayered[2];
#if defined(MYCEL_EXTRA_NAMES) && defined(__cplusplus)  // constants, so that the layout stays
    enum : int { MYCEL_ABSENT_FEATURES(MYCEL_CONSTANT_FIELD) };
#endif
} MYCEL_DEVICE_PROPERTIES;
#define MYCEL_ATTRIBUTE_NAME(field, cuda, hip, value) MYCEL_ATTRIBUTE(cuda, hip),
typedef enum MYCEL_DEVICE_ATTRIBUTE {
    MYCEL_ATTRIBUTES(MYCEL_ATTRIBUTE_NAME) MYCEL_ABSENT_FEATURES(MYCEL_ATTRIBUTE_NAME)
} MYCEL_DEVICE_ATTRIBUTE;

// ---- errors and the device ----

#define MYCEL_NAME_CASE(name, number, text) case number: return MYCEL_PREFIX #name;
#define MYCEL_TEXT_CASE(name, number, text) case number: return text;
static inline const char *MYCEL_API(GetErrorName)(MYCEL_STATUS error)
{
    switch ((int)error) { MYCEL_ERRORS(MYCEL_NAME_CASE) }
    return "unrecognized error code";
}
static inline const char *MYCEL_API(GetErrorString)(MYCEL_STATUS error)
{
    switch ((int)error) { MYCEL_ERRORS(MYCEL_TEXT_CASE) }
    return "unrecognized error code";
}
MYCEL_CALL(GetLastError)(void) { return (MYCEL_STATUS)mycel_host_last_error(1); }
MYCEL_CALL(PeekAtLastError)(void) { return (MYCEL_STATUS)mycel_host_last_error(0); }

#define MYCEL_ANSWER(place, value) \
    MYCEL_REQUIRE(place != NULL);  \
    return *place = value, (MYCEL_STATUS)0
MYCEL_CALL(GetDeviceCount)(int *count) { MYCEL_ANSWER(count, 1); }
MYCEL_CALL(GetDevice)(int *device) { MYCEL_ANSWER(device, 0); }
MYCEL_CALL(SetDevice)(int device) { return (MYCEL_STATUS)mycel_require_device(device); }
MYCEL_CALL(DeviceSynchronize)(void) { return (MYCEL_STATUS)mycel_host_wait(); }
MYCEL_CALL(DeviceReset)(void) { return (MYCEL_STATUS)mycel_host_reset(); }
MYCEL_CALL(DriverGetVersion)(int *version) { MYCEL_ANSWER(version, MYCEL_VERSION_OF_API); }
MYCEL_CALL(RuntimeGetVersion)(int *version) { MYCEL_ANSWER(version, MYCEL_VERSION_OF_API); }
MYCEL_CALL(DeviceCanAccessPeer)(int *can, int device, int other)
{
    MYCEL_REQUIRE(can != NULL);
    return *can = 0, (MYCEL_STATUS)mycel_require_device(device | other);
}
MYCEL_CALL(DeviceEnablePeerAccess)(int other, unsigned flags) { return (MYCEL_STATUS)mycel_require_device(1); }
MYCEL_CALL(DeviceDisablePeerAccess)(int other) { return (MYCEL_STATUS)mycel_require_device(1); }
MYCEL_CALL(MemGetInfo)(size_t *free_bytes, size_t *bytes)
{
    const char *name;
    size_t unused;
    return (MYCEL_STATUS)mycel_host_device(&name, free_bytes ? free_bytes : &unused, bytes ? bytes : &unused);
}

#define MYCEL_SET_FIELD(field, cuda, hip, value) properties->field = MYCEL_PROPERTY(field, value);
MYCEL_CALL(GetDeviceProperties)(MYCEL_DEVICE_PROPERTIES *properties, int device)
{
    const char *name = "";
    size_t free_bytes;
    MYCEL_REQUIRE(properties != NULL);
    __builtin_memset(properties, 0, sizeof *properties);
    MYCEL_ATTRIBUTES(MYCEL_SET_FIELD)
    MYCEL_SET_DIALECT_FIELDS(properties);
    __builtin_memcpy(properties->uuid.bytes, "mycel's device 0", sizeof properties->uuid.bytes);
    const int error = mycel_host_device(&name, &free_bytes, &properties->totalGlobalMem);
    __builtin_strncpy(properties->name, MYCEL_DEVICE_NAME(name), sizeof properties->name - 1);
    __builtin_strncpy(properties->gcnArchName, "mycel", sizeof properties->gcnArchName);
    return (MYCEL_STATUS)(error ? error : mycel_require_device(device));
}
#define MYCEL_ATTRIBUTE_CASE(field, cuda, hip, value) \
    case MYCEL_ATTRIBUTE(cuda, hip): *answer = MYCEL_PROPERTY(field, value); break;
MYCEL_CALL(DeviceGetAttribute)(int *answer, MYCEL_DEVICE_ATTRIBUTE attribute, int device)
{
    MYCEL_REQUIRE(answer != NULL);
    switch (attribute) {
        MYCEL_ATTRIBUTES(MYCEL_ATTRIBUTE_CASE)
        MYCEL_ABSENT_FEATURES(MYCEL_ATTRIBUTE_CASE)
    default: return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_VALUE, "the device has no such attribute");
    }
    return (MYCEL_STATUS)mycel_require_device(device);
}

MYCEL_CALL(ChooseDevice)(int *device, const MYCEL_DEVICE_PROPERTIES *wishes)
{
    MYCEL_REQUIRE(wishes != NULL);
    MYCEL_ANSWER(device, 0);
}
#define MYCEL_BUS_ID "0000:00:00.0"
MYCEL_CALL(DeviceGetPCIBusId)(char *text, int size, int device)
{
    MYCEL_TRY(mycel_require_device(device));
    MYCEL_REQUIRE(text != NULL && size > 0);
    __builtin_strncpy(text, MYCEL_BUS_ID, size - 1), text[size - 1] = 0;
    MYCEL_REQUIRE(size >= (int)sizeof MYCEL_BUS_ID);
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(DeviceGetByPCIBusId)(int *device, const char *text)
{
    MYCEL_REQUIRE(text != NULL && *text && !text[__builtin_strspn(text, "0123456789abcdefABCDEF:.")]);
    MYCEL_TRY(mycel_require_device(text[__builtin_strspn(text, "0:.")]));
    MYCEL_ANSWER(device, 0);
}

// ---- hints about speed and room: they are kept, but no result depends on them ----

#define MYCEL_HINT(place, hint, usual) MYCEL_ANSWER(place, (__typeof__(*place))mycel_host_hint(hint, usual))
MYCEL_CALL(SetDeviceFlags)(unsigned flags)
{
    MYCEL_REQUIRE(flags < 256 && __builtin_popcount(flags & 7) <= 1);
    return mycel_host_keep_hint(MYCEL_HOST_HINT_FLAGS, flags), (MYCEL_STATUS)0;
}
MYCEL_CALL(GetDeviceFlags)(unsigned *flags) { MYCEL_HINT(flags, MYCEL_HOST_HINT_FLAGS, 0); }
MYCEL_CALL(DeviceSetCacheConfig)(int preference)
{
    MYCEL_REQUIRE(preference >= 0 && preference <= MYCEL_API(FuncCachePreferEqual));
    return mycel_host_keep_hint(MYCEL_HOST_HINT_CACHE, preference), (MYCEL_STATUS)0;
}
MYCEL_CALL(DeviceGetCacheConfig)(MYCEL_TYPE_NAME(FuncCache) *preference)
{
    MYCEL_HINT(preference, MYCEL_HOST_HINT_CACHE, 0);
}
MYCEL_CALL(DeviceSetSharedMemConfig)(int preference)
{
    MYCEL_REQUIRE(preference >= 0 && preference <= MYCEL_API(SharedMemBankSizeEightByte));
    return (MYCEL_STATUS)0;
}
MYCEL_CALL(DeviceGetSharedMemConfig)(MYCEL_API(SharedMemConfig) *size)
{
    MYCEL_ANSWER(size, MYCEL_API(SharedMemBankSizeFourByte));
}
MYCEL_CALL(DeviceSetLimit)(MYCEL_TYPE_NAME(Limit) limit, size_t value)
{
    MYCEL_REQUIRE_OR(MYCEL_API(ErrorUnsupportedLimit), (unsigned)limit <= MYCEL_API(LimitPersistingL2CacheSize));
    return mycel_host_keep_hint(MYCEL_HOST_HINT_LIMITS + (int)limit, value), (MYCEL_STATUS)0;
}
MYCEL_CALL(DeviceGetLimit)(size_t *value, MYCEL_TYPE_NAME(Limit) limit)
{
    const size_t usual[] = {1024, 1 << 20, 8 << 20, 2, 2048, 64, 0};
    MYCEL_REQUIRE_OR(MYCEL_API(ErrorUnsupportedLimit), (unsigned)limit <= MYCEL_API(LimitPersistingL2CacheSize));
    MYCEL_HINT(value, MYCEL_HOST_HINT_LIMITS + (int)limit, usual[limit]);
}
MYCEL_CALL(ProfilerStart)(void) { return (MYCEL_STATUS)0; }
MYCEL_CALL(ProfilerStop)(void) { return (MYCEL_STATUS)0; }

#include "mycel_api_memory.h"
#include "mycel_api_launches.h"

#if defined(MYCEL_PROGRAM) || defined(MYCEL_EXTRA_NAMES)
#include <mycel_texture.h>
#elif defined(__cplusplus) && !defined(MYCEL_WHOLE) && !defined(MYCEL_OWN_NAMES)  // the host's compiler
#define MYCEL_YIELDING_HANDLES
#include <mycel_texture.h>
#include <mycel_texture_handles.h>
#endif
#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/runtime.h>
#endif
