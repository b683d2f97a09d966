/*
 * decode.h
 *	  The output plugin of capture, which encodes decoded changes.
 */
#ifndef RP_DECODE_H
#define RP_DECODE_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * Allow this process to use our output plugin, and make the plugin write to `capture`. Without this
 * call, the plugin raises an ERROR when decoding starts.
 */
void rp_decode_attach(RpCapture *capture);

#endif /* RP_DECODE_H */
