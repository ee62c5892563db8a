include("${CMAKE_CURRENT_LIST_DIR}/../hip/hip-config.cmake")
mycel_import_libraries(roc::hipblas)
set(hipblas_LIBRARIES roc::hipblas)
set(hipblas_INCLUDE_DIRS "${HIP_INCLUDE_DIRS}")
