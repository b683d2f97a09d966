/*
 * p2p_image.h
 *	  One row as bytes, with the names and types of its columns (src/pg/rows/row_body.c).
 *
 * An image is a body (p2p_body.h) with exactly these items:
 *
 *	  RELATION  the table's columns by name, and which of them are the key
 *	  BEGIN     seq 1; has no meaning
 *	  INSERT    the row                       or DELETE  only its key
 *	  COMMIT
 */
#ifndef P2P_IMAGE_H
#define P2P_IMAGE_H

#include "p2p_body.h"

typedef struct P2pImage
{
	P2pRelation relation; /* its relno is 0 */
	P2pValue *values;     /* one for each column */
	bool key_only;
} P2pImage;

void p2p_put_image(P2pWriter *w, const P2pImage *image);
/*
 * Read an image. memory: p2p_body_reader_memory() bytes, aligned as by malloc. The arrays of
 * columns and values are placed in `memory`. The data of the values points into `bytes`.
 */
P2pStatus p2p_image_parse(const void *bytes, size_t length, void *memory, P2pImage *image);

#endif /* P2P_IMAGE_H */
