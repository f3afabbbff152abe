export default { serverExternalPackages: ['synod'] };
