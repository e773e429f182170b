// A small Kubernetes API server on the published module k8s.io/apiserver: its whole path from HTTPS through the watch cache to etcd.
// It serves pods, and events that end by themselves as Kubernetes' own do, with a lease.
package main

import (
	"context"
	"flag"
	"os/signal"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/apis/example/install"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/authentication/request/anonymous"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/options"
	"k8s.io/apiserver/pkg/storage/names"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/util/compatibility"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

var (
	servers    = flag.String("etcd-servers", "", "URLs of the members, separated by commas")
	ca         = flag.String("ca-file", "", "the authority of every certificate")
	cert       = flag.String("cert-file", "", "certificate towards etcd and towards clients")
	key        = flag.String("key-file", "", "its key")
	port       = flag.Int("port", 0, "port on 127.0.0.1")
	compaction = flag.Duration("compaction-interval", 5*time.Minute, "revisions older than this are compacted")
	watchCache = flag.Bool("watch-cache", true, "lists and watches come from memory where Kubernetes does that")
	eventTTL   = flag.Uint64("event-ttl", 3600, "seconds that an event stays")
)

// podStrategy takes every pod as it comes.
type podStrategy struct {
	runtime.ObjectTyper
	names.NameGenerator
}

func (podStrategy) NamespaceScoped() bool                                                 { return true }
func (podStrategy) PrepareForCreate(context.Context, runtime.Object)                      {}
func (podStrategy) PrepareForUpdate(_ context.Context, _, _ runtime.Object)               {}
func (podStrategy) Validate(context.Context, runtime.Object) field.ErrorList              { return nil }
func (podStrategy) ValidateUpdate(_ context.Context, _, _ runtime.Object) field.ErrorList { return nil }
func (podStrategy) WarningsOnCreate(context.Context, runtime.Object) []string             { return nil }
func (podStrategy) WarningsOnUpdate(_ context.Context, _, _ runtime.Object) []string      { return nil }
func (podStrategy) AllowCreateOnUpdate(context.Context) bool                              { return false }
func (podStrategy) AllowUnconditionalUpdate(context.Context) bool                         { return true }
func (podStrategy) Canonicalize(runtime.Object)                                           {}

func newScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	install.Install(scheme)
	scheme.AddKnownTypes(example.SchemeGroupVersion, &example.PodList{})
	scheme.AddKnownTypes(examplev1.SchemeGroupVersion, &examplev1.PodList{})
	metav1.AddToGroupVersion(scheme, metav1.Unversioned)
	return scheme
}

// newStore keeps pods under the name of a resource. With a TTL each of them has a lease.
func newStore(scheme *runtime.Scheme, resource string, ttl uint64, getter generic.RESTOptionsGetter) rest.Storage {
	strategy := podStrategy{scheme, names.SimpleNameGenerator}
	store := &registry.Store{
		NewFunc:                   func() runtime.Object { return &example.Pod{} },
		NewListFunc:               func() runtime.Object { return &example.PodList{} },
		DefaultQualifiedResource:  example.Resource(resource),
		SingularQualifiedResource: example.Resource(strings.TrimSuffix(resource, "s")),
		CreateStrategy:            strategy,
		UpdateStrategy:            strategy,
		DeleteStrategy:            strategy,
		TableConvertor:            rest.NewDefaultTableConvertor(example.Resource(resource)),
	}
	if ttl > 0 {
		store.TTLFunc = func(runtime.Object, uint64, bool) (uint64, error) { return ttl, nil }
	}
	utilruntime.Must(store.CompleteWithOptions(&generic.StoreOptions{RESTOptions: getter}))
	return store
}

// definitions say of a pod only that it is an object.
func definitions(common.ReferenceCallback) map[string]common.OpenAPIDefinition {
	keep := spec.VendorExtensible{Extensions: spec.Extensions{"x-kubernetes-preserve-unknown-fields": true}}
	pod := spec.Schema{SchemaProps: spec.SchemaProps{Type: []string{"object"}}, VendorExtensible: keep}
	return map[string]common.OpenAPIDefinition{examplev1.Pod{}.OpenAPIModelName(): {Schema: pod}}
}

func newConfig(scheme *runtime.Scheme, codecs serializer.CodecFactory) *server.Config {
	config := server.NewConfig(codecs)
	config.EffectiveVersion = compatibility.DefaultBuildEffectiveVersion()
	config.OpenAPIV3Config = server.DefaultOpenAPIV3Config(definitions, openapi.NewDefinitionNamer(scheme))
	config.SkipOpenAPIInstallation = true
	config.Authentication.Authenticator = anonymous.NewAuthenticator(nil)
	config.Authorization.Authorizer = authorizerfactory.NewAlwaysAllowAuthorizer()

	serving := options.NewSecureServingOptions()
	serving.BindAddress, serving.BindPort = []byte{127, 0, 0, 1}, *port
	serving.ServerCert.CertKey = options.CertKey{CertFile: *cert, KeyFile: *key}
	utilruntime.Must(serving.WithLoopback().ApplyToConfig(config))

	backend := storagebackend.NewDefaultConfig("/registry", codecs.LegacyCodec(examplev1.SchemeGroupVersion))
	backend.Transport.ServerList = strings.Split(*servers, ",")
	backend.Transport.TrustedCAFile, backend.Transport.CertFile, backend.Transport.KeyFile = *ca, *cert, *key
	backend.CompactionInterval = *compaction
	storage := options.NewEtcdOptions(backend)
	storage.EnableWatchCache = *watchCache
	utilruntime.Must(storage.ApplyTo(config))
	return config
}

func main() {
	flag.Parse()
	scheme := newScheme()
	codecs := serializer.NewCodecFactory(scheme)
	config := newConfig(scheme, codecs)
	apiServer, err := config.Complete(nil).New("pods", server.NewEmptyDelegate())
	utilruntime.Must(err)

	group := server.NewDefaultAPIGroupInfo(example.GroupName, scheme, metav1.ParameterCodec, codecs)
	group.VersionedResourcesStorageMap["v1"] = map[string]rest.Storage{
		"pods":   newStore(scheme, "pods", 0, config.RESTOptionsGetter),
		"events": newStore(scheme, "events", *eventTTL, config.RESTOptionsGetter),
	}
	utilruntime.Must(apiServer.InstallAPIGroup(&group))

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	utilruntime.Must(apiServer.PrepareRun().RunWithContext(ctx))
}
