include("${CMAKE_CURRENT_LIST_DIR}/../hip/hip-config.cmake")
mycel_import_libraries(roc::rocthrust)
set(rocthrust_LIBRARIES roc::rocthrust)
set(rocthrust_INCLUDE_DIRS "${HIP_INCLUDE_DIRS}")
