// What the process says of an exception that nobody catches, in whichever thread.
#pragma once

namespace troupe {

/// From now on it is logged as "Cannot start", and the exit code is 1. A constructor that gets no
/// thread ends so, below its own hands.
void expect_failed_start();

/// From now on only a lack of memory ends with a line and exit code 1; anything else is a fault,
/// and aborts. Does not return if there is too little memory left to serve a client or to stop in
/// order.
void expect_no_faults();

} // namespace troupe
