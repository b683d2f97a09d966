/*
 * decode.h
 *	  The output plugin of capture: which tables are replicated, how their columns are sent, and
 *	  where TOAST values come from.
 */
#ifndef RP_DECODE_H
#define RP_DECODE_H

#include "postgres.h"

#include "capture/capture.h"

/* Allow the plugin in this process, and let it write to capture. */
void rp_decode_attach(RpCapture *capture);

#endif /* RP_DECODE_H */
