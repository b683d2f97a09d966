/*
 * p2p_logrec.h
 *	  Records of a change log file.
 *
 *	  offset size
 *	       0    4  length of the payload
 *	       4    4  CRC-32C of type, the three zero bytes, the length field and the payload
 *	       8    1  type
 *	       9    3  zero
 *	      12    n  payload
 *
 * The last record of a file may be followed by zeros: space that is prepared for the next records.
 *
 * POSITION payload (only in the node's own log): u64 lsn, u64 seq, i64 stamp of the last local
 * transaction, i64 floor, vector (the applied vector as capture had read it from the WAL up to lsn,
 * own component = seq), u8 protocol version, varint led_seq, varint led_tenure, u64 salt,
 * and varint hold unless that is 0.
 * BATCH payload: p2p_batch.h. ONLY APPEND to the types.
 */
#ifndef P2P_LOGREC_H
#define P2P_LOGREC_H

#include "p2p_vector.h"

/* The type of a record in a change log file. ONLY APPEND. */
typedef enum P2pLogType
{
	P2P_LOG_BATCH = 1,   /* the payload is a batch (p2p_batch.h) */
	P2P_LOG_POSITION = 2 /* the payload is a P2pPosition */
} P2pLogType;

#define P2P_LOGREC_HEADER_SIZE 12
#define P2P_LOGREC_MAX_PAYLOAD ((uint32_t) 600 * 1024 * 1024)

/*
 * Compute the header of a change log record, including the checksum. The payload of the record is
 * `first` followed by `second`.
 */
void p2p_logrec_header(P2pLogType type, const void *first, uint32_t first_length,
					   const void *second, uint32_t second_length,
					   uint8_t header[P2P_LOGREC_HEADER_SIZE]);

/*
 * Read the type and the payload length from the header of a change log record. Returns P2P_TORN if
 * `length` is less than P2P_LOGREC_HEADER_SIZE. Returns P2P_CORRUPT if the type, the zero padding
 * or the payload length is invalid.
 */
P2pStatus p2p_logrec_peek(const void *bytes, size_t length, P2pLogType *type,
						  uint32_t *payload_length);

/*
 * Return whether the place for the next record of a change log file is unused. That is the case if
 * `bytes` has only zeros where the header would be, or if the file ends there.
 */
bool p2p_logrec_is_blank(const void *bytes, size_t length);

/*
 * Check the header and the checksum of the change log record at the start of `bytes`. Returns
 * P2P_OK, P2P_TORN if the record is incomplete, or P2P_CORRUPT.
 */
P2pStatus p2p_logrec_check(const void *bytes, size_t length);

/*
 * The payload of a POSITION record, which says how far capture has read the WAL. Only the node's
 * own change log has these records.
 */
typedef struct P2pPosition
{
	uint64_t lsn;     /* capture has processed all commits that end at or before this */
	uint64_t seq;     /* last local transaction up to lsn */
	P2pStamp stamp;   /* stamp of transaction seq */
	P2pStamp floor;   /* the node's floor when the record was written */
	P2pVector vector; /* the applied vector, as capture had read it up to lsn */
	uint8_t protocol; /* protocol version of the batches that follow */
	uint64_t led_seq; /* last local transaction that names a tenure, or 0 */
	uint64_t led_tenure;
	uint64_t salt;         /* random, and the same in the whole log; set by the writer of the log */
	uint64_t hold;         /* P2pHold.seq for the batches that follow */
	uint64_t early_tenure; /* the batches that follow may be early, in this tenure; or 0 */
	uint64_t reserve_seq;  /* P2pReserve.last_seq, or 0 */
} P2pPosition;

/* Maximum size in bytes of an encoded P2pPosition. */
#define P2P_POSITION_MAX_SIZE (91 + P2P_VECTOR_MAX_SIZE)
void p2p_put_position(P2pWriter *w, const P2pPosition *position);
P2pStatus p2p_get_position(const void *bytes, size_t length, P2pPosition *position);

#endif /* P2P_LOGREC_H */
