# CMake's language HIP loads this package, and links its programs with the target that is named here.
include("${CMAKE_CURRENT_LIST_DIR}/../hip/hip-config.cmake")
mycel_import_libraries(hip-lang::host hip-lang::device hip-lang::amdhip64)
set(_CMAKE_HIP_DEVICE_RUNTIME_TARGET hip-lang::device)
