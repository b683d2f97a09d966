/*
 * log_pack.h
 *	  Unpacks batch bodies. Files outside of this folder use it only for batches in memory; for
 *	  those in a log there is rp_log_unpack().
 */
#ifndef RP_LOG_LOG_PACK_H
#define RP_LOG_LOG_PACK_H

#include "postgres.h"

#include "p2p_batch.h"

/*
 * Decompress the LZ4 body of a parsed batch into `memory`, which must have room for
 * batch->raw_length bytes. Returns P2P_OK or P2P_CORRUPT.
 */
P2pStatus rp_log_unpack_into(const P2pBatch *batch, void *memory);

#endif /* RP_LOG_LOG_PACK_H */
