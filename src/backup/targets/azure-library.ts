/**
 * What the product uses of Azure's SDK at run time. The build replaces this module by a bundle,
 * because the SDK's packages are large.
 */
export { BlobServiceClient, newPipeline, StorageSharedKeyCredential } from '@azure/storage-blob';
