/*
 * decode.h
 *	  The output plugin of capture, which encodes decoded changes.
 */
#ifndef RP_DECODE_H
#define RP_DECODE_H

#include "postgres.h"

#include "capture/capture.h"

/* Allow the plugin in this process, and direct its output to this capture state. */
void rp_decode_attach(RpCapture *capture);

#endif /* RP_DECODE_H */
